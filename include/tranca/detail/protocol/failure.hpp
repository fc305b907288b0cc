#pragma once

// What an error means for the operation that got it, and when to retry. The table is in error.ipp.
// No I/O, no clock.

#include <tranca/command.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v1::detail {

/// What can help after an error.
enum class remedy {
    ask_again,    ///< The server is in a temporary state.
    reconnect,    ///< The connection or its server is gone.
    redirect,     ///< Another Cluster node has the key.
    send_script,  ///< The server does not know the script by its hash.
    give_up,      ///< A retry cannot help.
};

[[nodiscard]] remedy remedy_for(errc reason) noexcept;

/// Is it an error reply about a state of the server that will pass?
[[nodiscard]] bool is_server_state(errc reason) noexcept;

/// The same error, also in doubt if `is_unconfirmed`: an earlier try of the same command got no reply.
[[nodiscard]] inline error in_doubt_if(const error& failure, bool is_unconfirmed) {
    return {failure.reason(), failure.text(), is_unconfirmed || failure.in_doubt() ? effect::in_doubt : effect::none};
}

/// An operation follows at most this many redirects in a row.
inline constexpr unsigned max_redirects = 5;

/// The pause before a retry. It doubles with each earlier failure in a row, up to 640 ms.
[[nodiscard]] milliseconds retry_delay(errc reason, unsigned earlier_failures = 0) noexcept;

/// While a hash slot moves, a Cluster node aborts a script with this text if it uses a key that it has just deleted.
inline constexpr std::string_view script_aborted_by_migration = "attempted to access a non local key";

/// The kind of a Redis error reply, by its first word ("NOPERM this user ..." is no_permission).
[[nodiscard]] errc classify_error_reply(std::string_view reply_text) noexcept;

/// The same for any reply. errc{}: it is no error.
[[nodiscard]] inline errc reason_in(const reply_view& received) {
    return received.is_error() ? classify_error_reply(received.text()) : errc{};
}

/// Is there nothing more to try? NOSCRIPT counts as final: callers have already retried with the script's text.
[[nodiscard]] inline bool is_final(errc reason) noexcept {
    return remedy_for(reason) == remedy::send_script || remedy_for(reason) == remedy::give_up;
}

[[nodiscard]] inline bool is_redirect(errc reason) noexcept { return remedy_for(reason) == remedy::redirect; }

/// May another server reply differently? Other errors concern the account or the settings, which all servers share.
[[nodiscard]] inline bool may_differ_elsewhere(errc reason) noexcept {
    return is_server_state(reason) || reason == errc::protocol || remedy_for(reason) == remedy::reconnect;
}

/// The server is demoted or restarts: the next request needs another connection.
constexpr bool ends_connection(errc reason) {
    return reason == errc::read_only || reason == errc::loading || reason == errc::master_down;
}

/// The connection may have been closed, or its server demoted, while it was idle: one retry needs no pause.
constexpr bool may_be_stale(errc reason) { return reason == errc::connection_lost || reason == errc::read_only; }

/// The same error for a caller whose own request was not sent.
[[nodiscard]] inline error not_in_doubt(const error& failure) { return {failure.reason(), failure.text()}; }

/// Adds `cure` to the text if the error may mean that a command is missing. twemproxy says that by closing.
[[nodiscard]] inline error with_cure_if_unsupported(const error& failure, const std::string& cure) {
    if (failure.reason() != errc::server && failure.reason() != errc::connection_lost) return failure;
    return in_doubt_if(error{failure.reason(), failure.text() + "; " + cure}, failure.in_doubt());
}

/// Decides whether and when an acquisition retries.
///
/// - A final error ends it.
/// - A redirect, or a failure that a stale connection explains, is retried at once, even after the deadline. This is
///   allowed once per server, because an attempt on a quorum can end before it has found every stale connection.
/// - Other failures are retried after growing pauses, until the deadline.
/// - Without a deadline it ends if its server was never reached, since the address may be wrong.
struct retry_policy {
    clock::time_point deadline;
    std::size_t servers = 1;
    unsigned failures = 0;  ///< Since the last success.

    /// When to retry; `now`: at once. Empty: give up. `was_reached`: a server has replied to this client before.
    [[nodiscard]] std::optional<clock::time_point> on_failure(errc reason, bool was_reached,
                                                              clock::time_point now) noexcept;
    void on_success() noexcept { failures = 0; }
};

/// A preallocated error, in doubt. Never destroyed: threads may still use it while the process exits.
[[nodiscard]] inline const error& no_memory() {
    static const auto* const failure = new error(errc::no_resources, "no memory is left", effect::in_doubt);
    return *failure;
}

}  // namespace tranca::inline v1::detail
