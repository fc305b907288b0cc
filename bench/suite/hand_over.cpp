// The time from one client's release until another client has the lock.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool hand_over = add_with_peers("hand_over", {.kind = pattern::hand_overs, .operations = 100},
                                      {raw_hiredis<wake_list_lock>(), tranca_mutex()});

// One client has a thread waiting for each of 1,000 locks.
const bool many_waiters =
    add_with_peers("hand_over_1000_waiters", {.kind = pattern::hand_overs, .names = 1000, .operations = 1000},
                   {raw_hiredis<wake_list_lock>(), tranca_mutex()});

// A ticket lasts 10 s at most. A waiter that wants a much longer lease needs one more round trip to extend it.
const bool long_lease =
    add("hand_over_long_lease", {.kind = pattern::hand_overs, .lease = std::chrono::minutes{2}, .operations = 100},
        {raw_hiredis<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
