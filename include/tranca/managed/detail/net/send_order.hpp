#pragma once

// The send-order rule: to a client, its acquires and releases of a key appear to run in the order of transport::send().
// An acquire that overtook a release would find the lock busy, although the application has released it. A release that
// overtook an acquire would leave an orphaned lock. Renewals are exempt (call_options::is_urgent), as are calls on
// dedicated and reserved connections.
//
// The shared pipeline keeps the order by itself, except in four cases:
//
// 1. Discovery. While a call waits for its route, later calls for its key wait too. See transport::route_for().
// 2. A moved slot. An acquire is not sent to the new Cluster node while a release for its slot is pending on the old
//    one. See transport::pipeline_for().
// 3. A resend after NOSCRIPT or a redirect. The pipeline stops writing, so that queued calls stay behind, and the calls
//    that were already in flight are marked. See pipeline::hold_for_resend().
// 4. A delayed retry. An acquire does not wait for the backoff of a failed call for its key. It is marked instead, and
//    the retry becomes due at once. See transport::overtake_delayed_calls().
//
// Because the last two cases let a call overtake, senders have two duties. They repeat an acquire that is marked with
// call::has_overtaken() instead of reporting a busy lock, up to max_overtakings times. They also cancel an acquire
// before they release its owner token, so that it is not resent after the release.
//
// The rule cannot cover a request that is still buffered in a failed connection. See repeat_release() for that.

#include <tranca/managed/detail/net/call.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns whether the rule treats a call as an acquire. An acquire is never sent as idempotent, because its driver
/// decides on retries. Some other calls match too, which at worst makes them wait or causes an early retry.
[[nodiscard]] inline bool may_be_acquire(const call_options& options) noexcept { return !options.is_idempotent; }

/// Returns whether a call has to wait for the releases that are pending on its slot's previous node.
[[nodiscard]] inline bool must_follow_releases(const call_options& options) noexcept {
    return may_be_acquire(options) && !options.is_urgent;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
