#pragma once

// Maps the text of an error reply to an error code.

#include <optional>
#include <string_view>
#include <utility>

#include <tranca/detail/common/error_table.hpp>
#include <tranca/detail/common/strings.hpp>

namespace tranca {
inline namespace v2_1 {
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
    // An ACL denial inside a script has the first wording up to Redis 7.0, and the second in Redis 7.2+ and Valkey.
    {"user executing the script can't", errc::no_permission},
    {"ERR ACL failure in script: ", errc::no_permission},
};

// These error codes have no errc of their own, and a retry cannot change them.
inline constexpr std::string_view final_codes[]{"CROSSSLOT", "NOTBUSY", "NOPROTO", "UNSUPPORTED"};

// An error without a known code may be a proxy's way to say that its server is down. It therefore counts as temporary,
// unless it has one of these phrases about commands, arguments, settings or a script's own errors.
inline constexpr std::string_view final_phrases[]{"unknown command", "unknown subcommand", "unsupported",
                                                  "not supported",   "not allowed",        "disabled",
                                                  "syntax",          "wrong number of",    "not an integer",
                                                  "not a valid",     "out of range",       "err invalid",
                                                  "invalid request", "protocol error",     "user_script",
                                                  "from script",     "from scripts",       "lua",
                                                  "crossslot",       "equal or smaller",   "must be greater",
                                                  "cannot be used",  "would overflow",     "exhausted the last"};

[[nodiscard]] inline errc final_or_unavailable(std::string_view text) noexcept {
    for (const auto phrase : final_phrases)
        if (contains_words(text, phrase)) return errc::server;
    return errc::unavailable;
}

[[nodiscard]] inline std::optional<errc> code_of_first_word(std::string_view text) noexcept {
    const auto first_word = text.substr(0, text.find(' '));
    if (first_word == "WRONGPASS" || first_word == "DENIED") return errc::authentication;
    for (const auto code : final_codes)
        if (first_word == code) return errc::server;
    for (const auto& entry : error_table)
        if (!first_word.empty() && entry.first_word == first_word) return entry.code;
    return std::nullopt;
}

// Returns whether the reply wraps another error, as in "ERR Error running script (...): @user_script:1: -OOM ..." or
// "EXECABORT Transaction discarded because of: OOM ...".
[[nodiscard]] inline bool wraps_another_reply(std::string_view text) noexcept {
    return starts_with(text, "ERR Error running script") || starts_with(text, "@user_script") ||
           starts_with(text, "EXECABORT");
}

[[nodiscard]] inline std::optional<errc> code_of_wrapped_reply(std::string_view text) noexcept {
    constexpr std::string_view separator = ": ";
    if (!wraps_another_reply(text)) return std::nullopt;
    for (auto at = text.find(separator); at != std::string_view::npos; at = text.find(separator, at + 1)) {
        auto inner = text.substr(at + separator.size());
        if (starts_with(inner, "-")) inner.remove_prefix(1);
        if (const auto code = code_of_first_word(inner)) return code;
    }
    return std::nullopt;
}

/// Classifies an error reply of Redis or a proxy, such as no_permission for "NOPERM this user ...". The wording matters
/// only if the reply has no known error code.
[[nodiscard]] inline errc classify_error_reply(std::string_view reply_text) noexcept {
    if (const auto code = code_of_first_word(reply_text)) return *code;
    if (const auto code = code_of_wrapped_reply(reply_text)) return *code;
    if (reply_text == "ERR Invalid argument") return errc::unavailable;  // twemproxy's LOADING, BUSY and OOM.
    if (starts_with(reply_text, "ERR unknown")) return errc::server;     // The rest quotes the caller's command.
    for (const auto& [phrase, code] : error_phrases)
        if (reply_text.find(phrase) != std::string_view::npos) return code;
    return wraps_another_reply(reply_text) ? errc::server : final_or_unavailable(reply_text);
}

}  // namespace detail
}  // namespace v2_1
}  // namespace tranca
