// Measures handover latency, which is the time from one client's release until a waiting client holds the lock.

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// One client has a thread waiting for each of 1,000 locks.
const bool many_locks =
    add_with_peers("hand_over_1000_locks", {.kind = pattern::hand_overs, .names = 1000, .operations = 1000},
                   {raw_hiredis<wake_list_lock>(), tranca_mutex()});

// A waiter's ticket becomes its first lease and lasts at most 10 s, so a much longer TTL costs an extra round trip.
const bool long_lease =
    add("hand_over_long_lease", {.kind = pattern::hand_overs, .lease = std::chrono::minutes{2}, .operations = 100},
        {raw_hiredis<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
