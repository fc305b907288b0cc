#pragma once

// Implements the `replicas` option with WAIT or WAITAOF, for acquisitions and guard::extend(). Background renewals
// wait for their replicas in renewal_replicator.hpp.

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns the WAIT or WAITAOF command for this option.
[[nodiscard]] request wait_request(const replicas& wanted);

/// Reads the reply to wait_request(), and returns how many replicas have acknowledged. Throws errc::too_few_replicas.
std::int64_t require_enough_replicas(const replicas& wanted, const owned_reply& wait_reply);

/// Returns the call_options::reservation for renewals with this option. Each requirement has its own connection, so
/// that a WAIT that cannot be satisfied does not delay locks that ask for less. The number only identifies the
/// requirement: it packs `count` above one bit for `on_disk`, so it is zero (no reservation) only if neither is set.
[[nodiscard]] inline unsigned reservation_for(const replicas& wanted) noexcept {
    return 2 * static_cast<unsigned>(wanted.count) + (wanted.on_disk ? 1 : 0);
}

/// Renews every key for `ttl`, and waits once for its replicas. Returns how many of them have acknowledged it.
/// Throws errc::too_few_replicas, errc::lease_lost if the server no longer has the lock, or the error of a request.
[[nodiscard]] task<std::int64_t> await_replicas(wait_context& requester, const lock_context& lock,
                                                std::span<const holder_id> holders, milliseconds ttl,
                                                milliseconds within);

struct replicated_grant {
    std::int64_t replicas;
    lease_time lease_start;  ///< The start of the renewal that the replicas have acknowledged.
};

/// Waits for the replicas of a new grant. Retries until the deadline, where min() means a single
/// attempt, but not beyond the first lease, because every retry renews a lock that nobody can use.
/// Throws the last error, also when the requester is stopped. The caller must then undo the grant.
[[nodiscard]] task<replicated_grant> replicate_grant(wait_context& requester, const lock_context& lock,
                                                     std::span<const holder_id> holders, lease_time lease_start,
                                                     clock::time_point deadline);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
