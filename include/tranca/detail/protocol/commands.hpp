#pragma once

// What both tiers need to know about the application's Redis commands. A command must have at least its name.

#include <string_view>
#include <vector>

#include <tranca/arguments.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The name of a command, followed by its arguments.
using command_words = std::vector<std::string_view>;

/// Returns views of a command, which has to outlive them.
[[nodiscard]] inline command_words words_of(const arguments& command) { return {command.begin(), command.end()}; }

[[nodiscard]] inline std::vector<command_words> words_of(const command_list& commands) {
    std::vector<command_words> result;
    for (const auto& each : commands)
        result.push_back(words_of(each));
    return result;
}

/// Returns whether the command affects later commands on the same connection.
[[nodiscard]] inline bool changes_state(const command_words& command) {
    if (is_one_of(command.front(), {"CLIENT"}) && command.size() > 1)
        return is_one_of(command[1],
                         {"SETNAME", "SETINFO", "REPLY", "TRACKING", "CACHING", "NO-EVICT", "NO-TOUCH", "CAPA"});
    if (is_one_of(command.front(), {"SCRIPT"}) && command.size() > 1) return is_one_of(command[1], {"DEBUG"});
    return is_one_of(
        command.front(),
        {"SELECT",     "AUTH",        "HELLO",        "RESET",        "MULTI",  "WATCH", "SUBSCRIBE", "PSUBSCRIBE",
         "SSUBSCRIBE", "MONITOR",     "READONLY",     "READWRITE",    "ASKING", "QUIT",  "EXEC",      "DISCARD",
         "UNWATCH",    "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "SYNC",   "PSYNC", "REPLCONF"});
}

[[nodiscard]] inline bool runs_a_script(std::string_view name) noexcept {
    return is_one_of(name, {"EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"});
}

[[nodiscard]] inline bool has_script(const std::vector<command_words>& commands) noexcept {
    for (const auto& each : commands)
        if (runs_a_script(each.front())) return true;
    return false;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
