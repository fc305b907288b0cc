#pragma once

// What an error means for the operation that got it, and when to retry. The table is in common/error_table.hpp.
// No I/O, no clock.

#include <tranca/command.hpp>
#include <tranca/detail/common/error_reply.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2::detail {

/// The same error, also in doubt if `is_unconfirmed`: an earlier try of the same command got no reply.
[[nodiscard]] inline error in_doubt_if(const error& failure, bool is_unconfirmed) {
    return {failure.reason(), failure.text(), is_unconfirmed || failure.in_doubt() ? effect::in_doubt : effect::none};
}

/// An operation follows at most this many redirects in a row.
inline constexpr unsigned max_redirects = 5;

/// An attempt that ran ahead of its client's own release is repeated at most this often.
inline constexpr unsigned max_overtakings = 5;

/// The pause before a retry. It doubles with each earlier failure in a row, up to 640 ms.
[[nodiscard]] milliseconds retry_delay(errc reason, unsigned earlier_failures = 0) noexcept;

/// Classifies an error reply, and returns errc{} for any other reply.
[[nodiscard]] inline errc reason_in(const reply_view& received) {
    return received.is_error() ? classify_error_reply(received.text()) : errc{};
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

}  // namespace tranca::inline v2::detail
