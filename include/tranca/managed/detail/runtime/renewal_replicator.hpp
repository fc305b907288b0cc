#pragma once

// Implements replicas::renewals. WAIT blocks its connection and covers only that connection's writes, so successful
// renewals are repeated on a reserved connection, followed by one WAIT for all of them.
//
// A connection serves one batch at a time, because a later write would raise the offset that WAIT is waiting for.
// Nothing here follows a redirect or ends a lease. Any failure schedules another ordinary renewal, which does both.

#include <map>
#include <set>

#include <tranca/managed/detail/net/call.hpp>
#include <tranca/managed/detail/util/lease_clock.hpp>
#include <tranca/managed/detail/util/task.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class async_context;
class lease;

/// Only the I/O thread uses this class.
class renewal_replicator {
public:
    /// The server that has renewed each key of a lock, by the key's index.
    using server_map = std::map<std::size_t, endpoint::address>;

    /// Repeats the renewal that began at `begun`, and reports it to the lease once it is acknowledged. Does nothing if
    /// an earlier renewal of the lease is still pending.
    void add(const std::shared_ptr<lease>& held, const server_map& servers, lease_time begun);

private:
    class pending_renewal;
    class wait_batch;

    struct pending_key {
        std::shared_ptr<pending_renewal> parent;
        std::size_t index;
    };

    using destination = std::pair<endpoint::address, unsigned>;  // A server and a call_options::reservation.

    [[nodiscard]] detached serve(std::shared_ptr<async_context> requester, destination target);

    std::set<const lease*> pending_;
    std::map<destination, std::vector<pending_key>> queues_;  // An entry exists for as long as serve() runs for it.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
