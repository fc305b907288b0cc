#pragma once

// Classifies errors and decides when to retry, based on the table in tranca/detail/util/error_table.hpp.

#include <tranca/detail/protocol/error_reply.hpp>
#include <tranca/error.hpp>
#include <tranca/managed/detail/protocol/reply.hpp>
#include <tranca/managed/detail/protocol/request.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns a copy of the error, marked as in doubt if an earlier attempt got no reply (`is_unconfirmed`).
[[nodiscard]] inline error in_doubt_if(const error& failure, bool is_unconfirmed) {
    return {failure.reason(), failure.text(), is_unconfirmed || failure.in_doubt() ? effect::in_doubt : effect::none};
}

/// An operation follows at most this many redirects in a row.
inline constexpr unsigned max_redirects = 5;

/// The retry limit for an attempt that was executed ahead of the same client's earlier release.
inline constexpr unsigned max_overtakings = 5;

/// Returns the backoff before a retry, which doubles with each consecutive failure, up to 640 ms.
[[nodiscard]] milliseconds retry_delay(errc reason, unsigned earlier_failures = 0) noexcept;

/// Classifies an error reply, and returns errc{} for any other reply.
[[nodiscard]] inline errc reason_in(const reply_view& received) {
    return received.is_error() ? classify_error_reply(received.text()) : errc{};
}

[[nodiscard]] inline bool is_redirect(errc reason) noexcept { return remedy_for(reason) == remedy::redirect; }

/// Returns whether another server might not give this error. Credentials and settings are shared by all servers.
[[nodiscard]] inline bool may_differ_elsewhere(errc reason) noexcept {
    return is_server_state(reason) || reason == errc::protocol || remedy_for(reason) == remedy::reconnect;
}

/// Returns whether the server has been demoted or is restarting, so that the next request needs a new connection.
constexpr bool ends_connection(errc reason) {
    return reason == errc::read_only || reason == errc::loading || reason == errc::master_down;
}

/// Returns whether a connection that went stale while idle could explain the error, which justifies an immediate retry.
constexpr bool may_be_stale(errc reason) { return reason == errc::connection_lost || reason == errc::read_only; }

/// Returns a copy of the error that is not in doubt, for a caller whose own request was never sent.
[[nodiscard]] inline error not_in_doubt(const error& failure) { return {failure.reason(), failure.text()}; }

/// Appends `hint` to the message if a command may be unsupported, which twemproxy reports by disconnecting.
[[nodiscard]] inline error with_hint_if_unsupported(const error& failure, const std::string& hint) {
    if (failure.reason() != errc::server && failure.reason() != errc::connection_lost) return failure;
    return in_doubt_if(error{failure.reason(), failure.text() + "; " + hint}, failure.in_doubt());
}

/// Decides whether and when an acquisition retries.
///
/// - A permanent error is never retried.
/// - A redirect, or a failure that a stale connection explains, is retried at once, even after the deadline. This is
///   allowed once per server, because an attempt on a quorum can end before it has found every stale connection.
/// - Other failures are retried with exponential backoff until the deadline.
/// - Without a deadline, the acquisition gives up if its server was never reached, because the address may be wrong.
struct retry_policy {
    clock::time_point deadline;
    std::size_t servers = 1;
    unsigned failures = 0;  ///< The number of failures since the last success.

    /// Returns when to retry, or nothing to give up. For `was_reached`, see lock_context::was_reached().
    [[nodiscard]] std::optional<clock::time_point> on_failure(errc reason, bool was_reached,
                                                              clock::time_point now) noexcept;
    void on_success() noexcept { failures = 0; }
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
