// cluster_fixture, together with what the Cluster tests of the managed locks need.
#pragma once

#include <tranca/managed/detail/topology/slot_map.hpp>

#include "support/cluster_fixture.hpp"

namespace tranca::testing {

/// The interval is short so that tests see renewals quickly, and the TTL is long enough to survive a busy machine.
inline constexpr lease_options renewed_often{.ttl = 10s, .renew_every = 150ms};

/// Waits for two renewals, because one may already have been in flight. Returns false if the lock is lost first.
[[nodiscard]] inline bool is_renewed(const guard& held) {
    const auto end = held.safe_until() + 200ms;
    return eventually(20s, [&] { return held.safe_until() > end || !held; }) && held;
}

}  // namespace tranca::testing
