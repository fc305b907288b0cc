// Measures throughput and fairness when 16 threads contend for a semaphore, or for the mutex of one client.

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// The critical section is long enough for the mutual exclusion check to detect overlapping holders.
constexpr std::chrono::microseconds section{10};

const bool contended = add_with_peers("contended_mutex_one_client", {.threads = 16, .section = section},
                                      {raw_hiredis<wake_list_lock>(), tranca_mutex()}) &&
                       add("contended_semaphore", {.threads = 16, .clients = 16, .limit = 5, .section = section},
                           {raw_hiredis<script_semaphore>(), tranca_semaphore()});

// Five permits that are held for 5 ms allow at most 1,000 operations per second.
const bool held_permits = add("contended_semaphore_5ms",
                              {.threads = 16, .clients = 16, .limit = 5, .operations = 320, .sleep = milliseconds{5}},
                              {raw_hiredis<script_semaphore>(), tranca_semaphore()});

}  // namespace
}  // namespace tranca::bench
