#pragma once

#include <tranca/detail/protocol/commands.hpp>

#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE command_words words_of(const arguments& command) { return {command.begin(), command.end()}; }

TRANCA_INLINE std::vector<command_words> words_of(const command_list& commands) {
    std::vector<command_words> result;
    for (const auto& each : commands)
        result.push_back(words_of(each));
    return result;
}

// The message leaves the name out, because it may then contain a password.
TRANCA_INLINE void require_name(const command_words& command) {
    if (command.empty() || command.front().empty()) throw error(errc::invalid_argument, "a command must not be empty");
    if (command.front().find_first_of(" \t\r\n") != std::string_view::npos)
        throw error(errc::invalid_argument, "the name of a command must be one word, as in {\"GET\", key}");
}

TRANCA_INLINE std::string without_values(std::string text, const std::vector<command_words>& commands) {
    constexpr std::size_t first_value = 2;  // After the name, and a key or subcommand.
    constexpr std::string_view placeholder = "'...'";
    for (const auto& command : commands) {
        for (auto index = first_value; index < command.size(); ++index) {
            const auto quoted = '\'' + printable(command[index], text.size()) + '\'';
            for (auto at = text.find(quoted); at != std::string::npos; at = text.find(quoted, at + placeholder.size()))
                text.replace(at, quoted.size(), placeholder);
        }
    }
    return text;
}

TRANCA_INLINE bool changes_state(const command_words& command) {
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

TRANCA_INLINE bool runs_a_script(std::string_view name) noexcept {
    return is_one_of(name, {"EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO", "FCALL", "FCALL_RO"});
}

TRANCA_INLINE bool has_script(const std::vector<command_words>& commands) noexcept {
    for (const auto& each : commands)
        if (runs_a_script(each.front())) return true;
    return false;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
