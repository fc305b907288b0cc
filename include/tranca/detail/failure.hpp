#pragma once

// What an error means for the operation that met it. The table is in error.ipp.
// All functions are pure.

#include <tranca/command.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca::detail {

/// What can help after an error.
enum class remedy {
    ask_again,    ///< The server is in a temporary state.
    reconnect,    ///< The connection or its server is gone.
    redirect,     ///< Another Cluster node has the key.
    send_script,  ///< The server does not know the script by its hash.
    give_up,      ///< A retry cannot help.
};

[[nodiscard]] remedy remedy_for(errc reason) noexcept;

/// An operation follows at most this many redirects in a row.
inline constexpr unsigned max_redirects = 5;

/// The pause before a retry. It doubles with each earlier failure in a row, up to 640 ms.
[[nodiscard]] milliseconds retry_delay(errc reason, unsigned earlier_failures = 0) noexcept;

/// The kind of a Redis error reply, by its first word ("NOPERM this user ..." is no_permission).
[[nodiscard]] errc classify_error_reply(std::string_view reply_text) noexcept;

/// The same for any reply. errc{}: it is no error.
[[nodiscard]] inline errc reason_in(const reply_view& received) {
    return received.is_error() ? classify_error_reply(received.text()) : errc{};
}

/// Is there nothing more to try? NOSCRIPT counts as final: callers have already retried with the script's text.
[[nodiscard]] inline bool is_final(errc reason) noexcept { return remedy_for(reason) >= remedy::send_script; }

/// May another server reply differently? Other errors concern the account or the settings, which all servers share.
[[nodiscard]] inline bool may_differ_elsewhere(errc reason) noexcept {
    return is_temporary(reason) || reason == errc::protocol || remedy_for(reason) == remedy::reconnect;
}

/// The server is demoted or restarts: the next request needs another connection.
constexpr bool ends_connection(errc reason) {
    return reason == errc::read_only || reason == errc::loading || reason == errc::master_down;
}

/// The connection may have been closed, or its server demoted, while it was idle: one retry needs no pause.
constexpr bool may_be_stale(errc reason) { return reason == errc::connection_lost || reason == errc::read_only; }

/// There is no room for another connection, here or at the server. An open one can still be used.
constexpr bool is_full(errc reason) { return reason == errc::max_clients || reason == errc::no_resources; }

/// The Cluster is changing, and has executed nothing of the request.
constexpr bool is_cluster_change(errc reason) { return reason == errc::try_again || reason == errc::cluster_down; }

/// A sentinel rejects our settings.
constexpr bool is_rejection(errc reason) {
    return reason == errc::authentication || reason == errc::no_permission || reason == errc::unknown_master;
}

/// A preallocated error, in doubt. Never destroyed: threads may still use it while the process exits.
[[nodiscard]] inline const error& no_memory() {
    static const auto* const made = new error(errc::no_resources, "no memory is left", effect::in_doubt);
    return *made;
}

}  // namespace tranca::detail
