#pragma once

/// @file
/// The independent Redis masters of a redlock.

#include <functional>
#include <initializer_list>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/detail/quorum/quorum_state.hpp>
#include <tranca/detail/util/lock_name.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

namespace detail {

/// The parameter of a quorum. A plain vector would take two URLs in braces for the ends of a string.
struct master_list : std::vector<connection> {
    master_list() = default;
    master_list(std::initializer_list<connection> masters) : vector(masters) {}
    master_list(std::initializer_list<listed_name> urls) {
        for (const auto& url : urls)
            emplace_back(url.text);
    }

    template <class Range, class = decltype(connection(*std::begin(std::declval<const Range&>())))>
    master_list(const Range& masters) : vector(std::begin(masters), std::end(masters)) {}
};

/// One master in a braced list. Unlike a connection, it converts implicitly from a URL. A container of masters never
/// counts as one master, even if it also converts to a connection.
struct listed_master : connection {
    template <class Master, class = std::enable_if_t<std::is_constructible_v<connection, const Master&> &&
                                                     !std::is_constructible_v<master_list, const Master&>>>
    listed_master(const Master& master) : connection(master) {}
};

}  // namespace detail

/// The masters of a redlock, usually five, which must be the same in all processes and must not replicate each other.
///
/// A quorum is a thread-safe handle, as a connection is. Create it once, because its first request in each process
/// starts a thread for each master. Its last copy, lock or guard waits for the requests that are still under way, which
/// takes a timeout if a master is silent, and longer if its DNS resolution hangs. Those threads may reconnect after a
/// call has returned, and a child that is forked during their DNS resolution or TLS handshake may hang in its own.
///
/// If the quorum is never destroyed, as in a static lockable, what its adapters refer to must not be destroyed either.
class quorum {
public:
    /// Creates a quorum, without contacting Redis.
    ///
    /// @param masters URLs or connections, in braces or in a container. Two names for one server are not detected.
    /// @throws error with errc::invalid_argument if there is no master, if an address appears twice, if a master uses
    ///     Sentinel or Cluster, or if an adapter is single-threaded or may resend. A bad URL throws as for a
    ///     connection.
    explicit quorum(const detail::master_list& masters) : state_(std::make_shared<detail::quorum_state>(masters)) {}

    /// Creates a quorum as the previous constructor does, from a single pair of braces as in `quorum{a, b, c}`.
    explicit quorum(std::initializer_list<detail::listed_master> masters) : quorum(detail::master_list(masters)) {}

    /// Creates another handle to the same masters. A move copies too, so a quorum is never empty.
    quorum(const quorum&) = default;
    quorum& operator=(const quorum&) = default;

    /// Sets the function that receives the events of all locks on this quorum. See connection::on_event().
    void on_event(std::function<void(const event&)> handler) const { state_->on_event = std::move(handler); }

private:
    friend class redlock;

    std::shared_ptr<detail::quorum_state> state_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
