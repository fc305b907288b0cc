#pragma once

/// @file
/// Redlock with fencing tokens.

#include <tranca/managed/detail/config.hpp>

#include <functional>
#include <initializer_list>
#include <span>
#include <type_traits>
#include <vector>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/client.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
template <class Container>
concept owns_clients =
    std::is_convertible_v<const Container&, std::span<const client>> && !std::is_trivially_destructible_v<Container>;
}  // namespace detail

/// A distributed lock over several independent Redis masters that tolerates the failure of a minority. It implements
/// Redlock, and adds fencing tokens and a queue.
///
/// <!-- compile-only: needs three independent masters -->
/// @code
/// const tranca::managed::client a{"redis://redis-a"}, b{"redis://redis-b"}, c{"redis://redis-c"};
/// const tranca::managed::quorum_mutex invoices{{a, b, c}, "invoices"};
/// const tranca::managed::guard held = invoices.acquire();
/// @endcode
///
/// **Guarantees**
/// - Requests go to all masters in parallel and the first majority decides, so a dead or slow master does not delay it.
/// - Fencing tokens increase regardless of clocks and delays while the masters remember the last one, which they do for
///   15 minutes. After that, or after data loss, the increase depends on the clients' clocks.
/// - A renewal restores the lock on a master that has lost its data. A waiter that takes that master first releases it
///   within a tenth of the TTL.
/// - try_acquire() and guard::extend() wait up to quorum_options::time_limit for replies. A client's first acquire also
///   has to connect, and is allowed twice that time to check the server. A waiting acquire doubles the timeout whenever
///   it expires, up to a quarter of the TTL.
/// - acquire() throws until a majority of the masters has replied once, for which it allows them at least
///   endpoint::command_timeout. From then on, it keeps waiting during an outage.
/// - Waiters queue in FIFO order on one master, on which all clients agree.
///
/// **Limits**
/// - The limits of `mutex` apply, and all clocks must run at about the same rate.
/// - The ACL user needs the same permissions on all masters, because otherwise it may not reach a majority.
/// - There can be two holders if masters restart without their data while the lock is held. Either keep a failed master
///   down for the longest TTL, or use `appendfsync always`.
/// - A new caller may overtake the first waiter while the lock changes hands. That waiter then queues on all masters,
///   so it does not starve.
/// - If the master with the queue stalls or has a stale key, waiters are delayed until they poll all masters, which
///   they do every 3 s.
///
/// Unless fencing is off, each lock occupies about 250 bytes on each master for 15 minutes after its last use.
///
/// This class is thread-safe and cheap to copy.
///
/// Source: the Redis documentation, *Distributed Locks with Redis*. The fencing protocol is model-checked in
/// tests/managed/models/quorum_fence.pml.
class TRANCA_API quorum_mutex : public acquirable {
public:
    /// A list with one client per master. Once the first client is destroyed, acquiring throws errc::stopped.
    using clients = std::vector<std::reference_wrapper<const client>>;

    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param masters One client per master. The first one receives the lock's events.
    /// @param name A non-empty name, which is appended to the key prefix. Any braces must form a Cluster hash tag.
    /// @param options The lease, timeout and other settings.
    /// @throws error with errc::invalid_argument for an invalid name or option, or if `masters` is empty, contains a
    ///     server twice, or contains a Sentinel or Cluster client.
    quorum_mutex(const clients& masters, detail::lock_name name, const quorum_options& options = {});

    /// Creates a handle from a braced list of clients, with the same requirements as the first constructor.
    quorum_mutex(std::initializer_list<std::reference_wrapper<const client>> masters, detail::lock_name name,
                 const quorum_options& options = {})
        : quorum_mutex(clients{masters}, name, options) {}

    /// Creates a handle from a contiguous container of clients, with the same requirements as the first constructor.
    quorum_mutex(std::span<const client> masters, detail::lock_name name, const quorum_options& options = {})
        : quorum_mutex(clients{masters.begin(), masters.end()}, name, options) {}

    /// Deleted because a temporary container would destroy its clients while the lock still needs them.
    template <detail::owns_clients Container>
    quorum_mutex(const Container&&, detail::lock_name, const quorum_options& = {}) = delete;
};

}  // namespace tranca::inline TRANCA_ABI::managed
