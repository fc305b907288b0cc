#pragma once

#include <tranca/detail/protocol/commands.hpp>

#include <algorithm>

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

// The message does not quote the name, because a whole command written as one string may contain a password.
TRANCA_INLINE void require_name(const command_words& command) {
    if (command.empty() || command.front().empty()) throw error(errc::invalid_argument, "a command must not be empty");
    if (command.front().find_first_of(" \t\r\n") != std::string_view::npos)
        throw error(errc::invalid_argument, "the name of a command must be one word, as in {\"GET\", key}");
}

TRANCA_INLINE std::string without_values(const error& failure, const std::vector<command_words>& commands) {
    constexpr std::string_view before_option = "Unsupported option ";
    const auto& text = failure.text();
    if (failure.reason() != errc::server) return text;  // The other errors have a fixed wording.
    auto end = text.find(before_option);
    if (end != std::string::npos) end += before_option.size();
    for (const auto& each : commands) {
        const bool may_have_password = is_one_of(each.front(), {"ACL", "CONFIG", "MIGRATE", "SENTINEL"});
        if (may_have_password) end = (std::min)(end, text.find_first_of("'`"));
    }
    return end == std::string::npos ? text : text.substr(0, end) + "...";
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
