// Each thread of one process uses a separate lock. With 512 threads, this measures the peak throughput of one client
// and one server. With 8 threads, there are too few concurrent requests to benefit much from pipelining.

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool separate_locks_512 =
    add_with_peers("separate_locks_512", {.threads = 512, .names = 512, .operations = 25'600},
                   {raw_hiredis<set_nx_lock>(), tranca_mutex(), tranca_mutex(fencing::off)}, {tranca_px_lock()});

const bool separate_locks_8 = add_with_peers("separate_locks_8", {.threads = 8, .names = 8},
                                             {raw_hiredis<set_nx_lock>(), tranca_mutex()}, {tranca_px_lock()});

}  // namespace
}  // namespace tranca::bench
