#pragma once

// Maps the text of an error reply to an error code.

#include <optional>
#include <string_view>
#include <utility>

#include <tranca/detail/common/error_table.hpp>
#include <tranca/detail/common/strings.hpp>

namespace tranca {
inline namespace v1 {
namespace detail {

/// While a hash slot moves, a Cluster node aborts a script with this text if it uses a key that it has just deleted.
inline constexpr std::string_view script_aborted_by_migration = "attempted to access a non local key";

// These errors all begin with "ERR", so only their text identifies them.
inline constexpr std::pair<std::string_view, errc> error_phrases[]{
    {"max number of clients", errc::max_clients},
    {"max concurrent connections", errc::max_clients},
    {"invalid password", errc::authentication},
    {"without any password configured", errc::authentication},
    {"no password is set", errc::authentication},
    {script_aborted_by_migration, errc::try_again},
    // A command refused inside a script: "The user executing the script can't run this command or subcommand" up to
    // Redis 7.0, "ACL failure in script: No permissions to access a key" from 7.2 on and of Valkey.
    {"user executing the script can't", errc::no_permission},
    {"ERR ACL failure in script: ", errc::no_permission},
};

// Error replies that a retry cannot change: about commands, arguments, settings, and a script's own errors.
// Any other text may be a proxy's way to say that its server is away.
inline constexpr std::string_view final_phrases[]{
    "unknown command",  "unknown subcommand", "unsupported",    "not supported",
    "not allowed",      "disabled",           "syntax",         "wrong number of",
    "not an integer",   "not a valid",        "out of range",   "err invalid",
    "invalid request",  "protocol error",     "script",         "crossslot",
    "equal or smaller", "must be greater",    "cannot be used", "overflow",
    "execabort",        "exhausted the last"};

[[nodiscard]] inline errc final_or_unavailable(std::string_view text) noexcept {
    for (const auto phrase : final_phrases)
        if (contains_in_any_case(text, phrase)) return errc::server;
    return errc::unavailable;
}

[[nodiscard]] inline std::optional<errc> code_of_first_word(std::string_view text) noexcept {
    const auto first_word = text.substr(0, text.find(' '));
    if (first_word == "WRONGPASS" || first_word == "DENIED") return errc::authentication;
    for (const auto& entry : error_table)
        if (!first_word.empty() && entry.first_word == first_word) return entry.code;
    return std::nullopt;
}

// Error replies that wrap another error: "ERR Error running script (...): @user_script:1: -OOM ...",
// "EXECABORT Transaction discarded because of: OOM ...".
[[nodiscard]] inline bool wraps_another_reply(std::string_view text) noexcept {
    return starts_with(text, "ERR Error running script") || starts_with(text, "@user_script") ||
           starts_with(text, "EXECABORT");
}

/// Returns the error code for an error reply of Redis or a proxy, such as no_permission for "NOPERM this user ...".
[[nodiscard]] inline errc classify_error_reply(std::string_view reply_text) noexcept {
    if (const auto code = code_of_first_word(reply_text)) return *code;
    if (reply_text == "ERR Invalid argument") return errc::unavailable;  // twemproxy, for LOADING, BUSY and OOM
    if (starts_with(reply_text, "ERR unknown")) return errc::server;     // the rest quotes the caller's command
    for (const auto& [phrase, code] : error_phrases)
        if (reply_text.find(phrase) != std::string_view::npos) return code;
    if (!wraps_another_reply(reply_text)) return final_or_unavailable(reply_text);
    constexpr std::string_view separator = ": ";
    for (auto at = reply_text.find(separator); at != std::string_view::npos; at = reply_text.find(separator, at + 1)) {
        auto inner = reply_text.substr(at + separator.size());
        if (starts_with(inner, "-")) inner.remove_prefix(1);
        if (const auto code = code_of_first_word(inner)) return *code;
    }
    return errc::server;
}

}  // namespace detail
}  // namespace v1
}  // namespace tranca
