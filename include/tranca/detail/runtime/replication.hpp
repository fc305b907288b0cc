#pragma once

// Implements the `replicas` option with WAIT or WAITAOF.

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::inline v1::detail {

/// Renews the lock for `ttl`, and waits once for its replicas. Returns how many of them have acknowledged it.
/// Throws errc::too_few_replicas, errc::lease_lost if the server no longer has the lock, or the error of a request.
[[nodiscard]] task<std::int64_t> await_replicas(wait_context& requester, const lock_context& lock,
                                                const holding& acquired, milliseconds ttl, milliseconds within);

/// Waits for the replicas of a new grant, and updates `acquired`. Retries until the deadline, where min() means a single
/// attempt, but not beyond the first lease, because every retry renews a lock that nobody can use.
/// Throws the last error, also when the requester is stopped. The caller must then undo the grant.
[[nodiscard]] task<void> replicate_grant(wait_context& requester, const lock_context& lock, holding& acquired,
                                         clock::time_point deadline);

}  // namespace tranca::inline v1::detail
