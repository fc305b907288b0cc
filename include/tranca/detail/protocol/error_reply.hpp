#pragma once

// Maps the text of an error reply to an error code.

#include <optional>
#include <string_view>
#include <utility>

#include <tranca/detail/protocol/commands.hpp>
#include <tranca/detail/util/error_table.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// If a script uses a key that it has just deleted while the key's hash slot is migrating, the Cluster node aborts the
/// script with this text.
inline constexpr std::string_view script_aborted_by_migration = "to access a non local key";

/// Redis sends this instead of NOAUTH for a command that is too long to parse before AUTH.
inline constexpr std::string_view too_long_without_auth = "ERR Protocol error: unauthenticated";

/// A server without a password rejects AUTH with the first phrase, and an older server or a proxy with the second.
inline constexpr std::string_view no_password_configured = "without any password configured";
inline constexpr std::string_view no_password_set = "no password is set";

// These errors all begin with "ERR", so only their text identifies them.
inline constexpr std::pair<std::string_view, errc> error_phrases[]{
    {"max number of clients", errc::max_clients},
    {"max concurrent connections", errc::max_clients},
    {too_long_without_auth, errc::authentication},
    {"invalid password", errc::authentication},
    {no_password_configured, errc::authentication},
    {no_password_set, errc::authentication},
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
    // twemproxy sends this text in place of LOADING, BUSY and OOM.
    if (reply_text == "ERR Invalid argument") return errc::unavailable;
    // The rest of an "ERR unknown" reply quotes the caller's command, and so must not be searched for phrases.
    if (starts_with(reply_text, "ERR unknown")) return errc::server;
    for (const auto& [phrase, code] : error_phrases)
        if (reply_text.find(phrase) != std::string_view::npos) return code;
    return wraps_another_reply(reply_text) ? errc::server : final_or_unavailable(reply_text);
}

/// Returns whether the server closes the connection after this reply, without having run any of its commands.
[[nodiscard]] inline bool rejects_connection(std::string_view reply_text) noexcept {
    if (starts_with(reply_text, "DENIED ")) return contains_words(reply_text, "protected mode");
    if (starts_with(reply_text, "ERR max ")) return classify_error_reply(reply_text) == errc::max_clients;
    return starts_with(reply_text, too_long_without_auth);
}

/// Returns whether the server lacks a command that every Redis has, as a sentinel does.
[[nodiscard]] inline bool may_come_from_sentinel(std::string_view reply_text) noexcept {
    constexpr std::string_view before_name = "ERR unknown command ";
    if (!starts_with(reply_text, before_name)) return false;
    reply_text.remove_prefix(before_name.size());
    static_cast<void>(take_item(reply_text, "'`"));
    return is_one_of(take_until(reply_text, "'`"), {"EVAL", "EVALSHA", "GET", "SET", "MULTI", "SELECT"});
}

/// Returns the error for an error reply, assuming that the command was one of the library's own.
[[nodiscard]] inline error error_from_reply(std::string_view reply_text) {
    if (starts_with(reply_text, too_long_without_auth))
        return {errc::authentication, "NOAUTH the server requires a password"};
    // Some error messages echo the arguments, which may include a password or an owner token.
    const auto text = reply_text.substr(0, reply_text.find(", with args beginning with"));
    const auto reason = classify_error_reply(text);
    // A proxy may have forwarded the command before its backend failed.
    const bool may_have_run =
        reason == errc::unavailable || text.find(script_aborted_by_migration) != std::string_view::npos;
    return {reason, printable(text, 500), may_have_run ? effect::in_doubt : effect::none};
}

// Envoy, twemproxy and predixy use these words for a failure of the server behind them.
inline constexpr std::string_view proxy_phrases[]{
    "upstream",  "backend",     "connection refused", "connection reset", "connection close", "host is down",
    "timed out", "broken pipe", "file descriptor",    "unreachable",      "no route to host"};

[[nodiscard]] inline bool is_from_proxy(std::string_view reply_text) noexcept {
    if (reply_text == "ERR Invalid argument") return true;
    const auto unquoted = reply_text.substr(0, reply_text.find('\''));  // Redis puts the names of keys in quotes.
    for (const auto phrase : proxy_phrases)
        if (contains_words(unquoted, phrase)) return true;
    return false;
}

/// Adjusts the result of error_from_reply() for a command of the application. For the library's commands, all permanent
/// errors are known, so an unrecognized reply counts as temporary. For the application's commands, an unrecognized
/// reply such as "ERR no such key" is permanent, unless it has the wording of a proxy.
[[nodiscard]] inline error for_application(const error& failure, std::string_view reply_text) {
    const bool is_ordinary = failure.reason() == errc::unavailable && !is_from_proxy(reply_text);
    const bool may_have_run = failure.in_doubt() && !is_ordinary;
    return {is_ordinary ? errc::server : failure.reason(), failure.text(),
            may_have_run ? effect::in_doubt : effect::none};
}

// The wording by which Redis and Valkey report their own state. Valkey replaces "Redis" with its own name.
inline constexpr std::pair<errc, std::string_view> server_phrases[]{
    {errc::authentication, "NOAUTH Authentication required"},
    {errc::authentication, too_long_without_auth},
    {errc::authentication, "is running in protected mode"},
    {errc::no_permission, "has no permissions to"},
    {errc::no_permission, "NOPERM No permissions to access"},
    {errc::no_permission, "user executing the script can't"},
    {errc::no_permission, "ERR ACL failure in script"},
    {errc::no_permission, "NOPERM ACLs rules changed"},
    {errc::loading, "is loading the dataset in memory"},
    {errc::busy_script, "is busy running a"},
    {errc::no_script, "NOSCRIPT No matching script"},
    {errc::out_of_memory, "OOM command not allowed"},
    {errc::out_of_memory, "OOM allow-oom flag"},
    {errc::read_only, "READONLY You can't write against"},
    {errc::read_only, "READONLY Can not run script with write flag"},
    {errc::master_down, "MASTERDOWN Link with MASTER is down"},
    {errc::no_replicas, "NOREPLICAS Not enough good"},
    {errc::misconf, "is configured to save RDB snapshots"},
    {errc::misconf, "is configured to persist data to AOF"},
    {errc::misconf, "Errors writing to the AOF file"},
    {errc::cluster_down, "CLUSTERDOWN The cluster is down"},
    {errc::cluster_down, "CLUSTERDOWN Hash slot not served"},
    {errc::try_again, "TRYAGAIN Multiple keys request during rehashing of slot"},
    {errc::try_again, "TRYAGAIN Slot is being trimmed"},
    {errc::try_again, script_aborted_by_migration},
    {errc::max_clients, "ERR max number of clients"},
};

/// Returns whether an error reply has one of the server's error codes but not the server's wording. Such a reply, for
/// example "TRYAGAIN later", was made up by the application's script.
[[nodiscard]] inline bool imitates_server_error(std::string_view reply_text) noexcept {
    const auto reason = classify_error_reply(reply_text);
    if (reason == errc::server || reason == errc::wrong_type || reason == errc::unavailable) return false;
    if (remedy_for(reason) == remedy::redirect) {  // A real redirect looks like "MOVED 3999 127.0.0.1:6381".
        static_cast<void>(take_item(reply_text, " "));
        const bool has_slot = parse_integer<unsigned>(take_item(reply_text, " ")).has_value();
        const auto address = take_item(reply_text, " ");
        return !has_slot || address.find(':') == std::string_view::npos || !reply_text.empty();
    }
    for (const auto& [code, phrase] : server_phrases)
        if (code == reason && reply_text.find(phrase) != std::string_view::npos) return false;
    return true;
}

/// Converts an error reply that the application's script has made up. The error is in doubt, because the script may
/// have written first.
[[nodiscard]] inline error script_error(std::string_view text) {
    return {errc::server, printable(text, 500), effect::in_doubt};
}

/// Returns the error for an error reply, where the request may have contained a script of the application.
[[nodiscard]] inline error error_from_reply(std::string_view reply_text, bool may_be_from_script) {
    return may_be_from_script && imitates_server_error(reply_text) ? script_error(reply_text)
                                                                   : error_from_reply(reply_text);
}

/// Returns whether the application's command is a script that may have written before it ended with this error.
[[nodiscard]] inline bool has_script_started(std::string_view command_name, std::string_view reply_text) noexcept {
    if (!runs_a_script(command_name) || starts_with(reply_text, "ERR Error compiling")) return false;
    if (contains_words(reply_text, "user_script") || contains_words(reply_text, "user_function")) return true;
    // A known error code other than WRONGTYPE is taken to mean that the server rejected the script before running it.
    const auto code = code_of_first_word(reply_text);
    return !code || code == errc::wrong_type;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
