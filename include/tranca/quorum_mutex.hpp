#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <functional>
#include <initializer_list>
#include <span>
#include <string_view>
#include <type_traits>
#include <vector>

#include <tranca/acquirable.hpp>
#include <tranca/client.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

namespace detail {
template <class Container>
concept owns_clients =
    std::is_convertible_v<const Container&, std::span<const client>> && !std::is_trivially_destructible_v<Container>;
}  // namespace detail

/// A lock over several independent Redis masters, of which a minority may be down: Redlock, with a fencing number.
///
///     tranca::quorum_mutex invoices{{a, b, c}, "invoices"};     // one client for each master
///     tranca::guard held = invoices.acquire();
///
/// Guarantees
/// - All masters are asked at once, and the first majority decides. A dead or slow master does not delay that majority.
/// - held.fence() is larger for every later holder, whatever clocks and delays do, while the masters remember the last
///   one. They do for 15 minutes. After that, or after they lose their data, it grows by the clocks of the clients.
/// - A renewal puts the lock back on a master that has lost its data. Each waiter that gets there first gives the
///   master back within a tenth of the ttl.
/// - try_acquire() and extend() wait for replies for `time_limit`. A client's first acquire must also connect, and gets
///   twice that limit for its check. A wait doubles the limit after each time-out, up to a quarter of the ttl.
/// - Waiters queue on one master, on which all clients agree, and are served in the order of their arrival.
///
/// Not guaranteed
/// - What no lease can guarantee: see mutex. Clocks must run at equal rates.
/// - A majority for an account that lacks rights on some of the masters: give it the same rights on all.
/// - Exclusion if masters restart without their data while a lock is held. Keep them down for the longest ttl, or let
///   them sync every write.
/// - A strict order: a caller that tries all masters during a hand-over may overtake the first waiter. That waiter
///   then queues on all masters, so it does not starve.
/// - A prompt hand-over if the master with the queue freezes or has a stale key. Waiters try all masters every 3 s.
///
/// After its last use each name takes about 250 bytes on each master for 15 minutes, unless fencing is off.
///
/// Source: Redis documentation, "Distributed locks"; tests/verify/models/m9_quorum_fence.pml shows how the fences grow.
class TRANCA_API quorum_mutex : public acquirable {
public:
    /// One for each master. Once the first client in this list is destroyed, acquiring throws errc::stopped.
    using clients = std::vector<std::reference_wrapper<const client>>;

    /// Throws errc::invalid_argument for no client, for the same server twice, for Sentinel or a Cluster, or for a bad
    /// name or option. No I/O.
    quorum_mutex(const clients& masters, std::string_view name, const quorum_options& options = {});

    /// The same for `{one, two, three}`.
    quorum_mutex(std::initializer_list<std::reference_wrapper<const client>> masters, std::string_view name,
                 const quorum_options& options = {})
        : quorum_mutex(clients{masters}, name, options) {}

    /// The same for a container of clients.
    quorum_mutex(std::span<const client> masters, std::string_view name, const quorum_options& options = {})
        : quorum_mutex(clients{masters.begin(), masters.end()}, name, options) {}

    /// Give the container a name: a temporary one destroys its clients.
    template <detail::owns_clients Container>
    quorum_mutex(const Container&&, std::string_view, const quorum_options& = {}) = delete;
};

}  // namespace tranca::inline v2
