#pragma once

// Passes a list of commands to a Lua script, which runs them atomically without MULTI and EXEC.

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/detail/protocol/command_arguments.hpp>
#include <tranca/detail/protocol/error_reply.hpp>
#include <tranca/detail/protocol/failed_command.hpp>
#include <tranca/error.hpp>
#include <tranca/reply.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Throws errc::invalid_argument unless a script can run the command. The check is made up front, because a script
/// would fail on the command only after it has applied the earlier commands.
inline void require_scriptable(const command_words& command) {
    constexpr std::size_t max_words = 7'900;  // Lua's unpack() is limited to just under 8,000 values.
    require_name(command);
    const auto name = command.front();
    if (command.size() > max_words)
        throw error(errc::invalid_argument,
                    printable(name, 30) + " has more than 7900 arguments; split it into several commands");
    const bool is_administrative =
        is_one_of(name, {"ACL",       "BGREWRITEAOF", "BGSAVE",  "CLIENT",   "CLUSTER",  "CONFIG",  "DEBUG",
                         "FAILOVER",  "FLUSHALL",     "FLUSHDB", "FUNCTION", "LATENCY",  "MIGRATE", "MODULE",
                         "REPLICAOF", "ROLE",         "SAVE",    "SCRIPT",   "SHUTDOWN", "SLAVEOF", "SWAPDB"});
    if (may_block(command) || is_administrative || runs_a_script(name) || changes_state(command))
        throw error(errc::invalid_argument,
                    printable(name, 30) + " is not supported in a transaction that runs as a script");
}

inline void require_commands(const std::vector<command_words>& commands) {
    if (commands.empty()) throw error(errc::invalid_argument, "there must be at least one command");
}

/// Returns whether a script may have run despite this error reply. The library's scripts raise no errors themselves,
/// but a reply without a known error code may come from a proxy that has lost the real reply.
[[nodiscard]] inline bool may_follow_execution(std::string_view error_text) noexcept {
    return !code_of_first_word(error_text).has_value();
}

/// The KEYS and ARGV of a script that runs commands.
class scripted_transaction {
public:
    /// Builds KEYS from `own_keys` and the keys of `commands`. ARGV is `own_arguments`, followed by the word count and
    /// the words of each command.
    /// @throws error with errc::invalid_argument for an unsupported command.
    scripted_transaction(const std::vector<command_words>& commands, std::vector<std::string> own_keys,
                         std::vector<std::string> own_arguments)
        : keys_(std::move(own_keys)), arguments_(std::move(own_arguments)) {
        for (const auto& command : commands) {
            require_scriptable(command);
            for (const auto key : keys_of(command))
                keys_.emplace_back(key);
            arguments_.push_back(std::to_string(command.size()));
            arguments_.insert(arguments_.end(), command.begin(), command.end());
        }
        key_count_ = std::to_string(keys_.size());
    }

    /// While a hash slot migrates, a script fails halfway if one command deletes a key that a later command uses. If
    /// any key occurs twice, this function therefore adds `absent_key`, which never exists, to KEYS. During a
    /// migration, the Cluster then rejects the whole script with TRYAGAIN before any command has run.
    void guard_against_migration(std::string absent_key) {
        const std::set<std::string_view> distinct(keys_.begin(), keys_.end());
        if (distinct.size() == keys_.size()) return;
        keys_.push_back(std::move(absent_key));
        key_count_ = std::to_string(keys_.size());
    }

    [[nodiscard]] const std::vector<std::string>& keys() const noexcept { return keys_; }

    /// Returns the EVAL command, which refers to this object and to `script`.
    [[nodiscard]] command_words eval(std::string_view script) const {
        command_words words{"EVAL", script, key_count_};
        words.insert(words.end(), keys_.begin(), keys_.end());
        words.insert(words.end(), arguments_.begin(), arguments_.end());
        return words;
    }

private:
    std::vector<std::string> keys_;
    std::vector<std::string> arguments_;
    std::string key_count_;
};

/// Defines the Lua function that runs the commands from ARGV[at] on, and returns their replies and whether all have
/// succeeded. The function stops at the first error, which becomes the last reply.
///
/// If a replica rejects the first command, nothing has run, so the function returns the READONLY error itself instead
/// of a list, which makes the client reconnect. The gsub removes the line number that Redis 6.2 puts before READONLY.
inline constexpr std::string_view run_commands_function = R"lua(
local function run_commands(at)
  local replies = {}
  while at <= #ARGV do
    local last = at + ARGV[at]
    local reply = redis.pcall(unpack(ARGV, at + 1, last))
    replies[#replies + 1] = reply
    if type(reply) == 'table' and reply.err then
      local message = string.gsub(reply.err, '^@user_script: %d+: %-', '')
      if #replies == 1 and string.find(message, '^READONLY ') then return {err = message}, false end
      return replies, false
    end
    at = last + 1
  end
  return replies, true
end
)lua";

/// Throws if the replies from run_commands() end with an error.
inline void require_all_succeeded(const reply& replies, const std::vector<command_words>& commands) {
    const auto count = replies.size();
    const bool has_failed = count > 0 && count <= commands.size() && replies[count - 1].is_error();
    if (!has_failed && count == commands.size()) return;
    if (!has_failed) throw error(errc::protocol, "expected one reply per command", effect::in_doubt);

    const auto index = count - 1;
    const auto message = replies[index].text();
    const auto reason = classify_error_reply(message);
    // Two kinds of temporary error become permanent here. errc::unavailable stands for a proxy's failure, but this
    // error comes from inside the script. And after the first command, a retry would apply the earlier commands twice.
    const bool must_be_final = reason == errc::unavailable || (index > 0 && !is_permanent(reason));
    const error failure(must_be_final ? errc::server : reason,
                        "the command at index " + std::to_string(index) + " (" +
                            printable(commands[index].front(), 30) +
                            ") failed: " + without_values(error_from_reply(message), commands),
                        index == 0 ? effect::none : effect::in_doubt);
    throw failed_command(failure, index);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
