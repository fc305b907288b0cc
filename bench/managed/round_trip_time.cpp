// Repeats the uncontended and contended mutex workloads with 1 ms of added round-trip time (RTT), because Redis rarely
// runs on the same host in production.

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool rtt_1ms = add_with_peers("rtt_1ms_uncontended", {.servers = deployment::rtt_1ms, .operations = 100},
                                    {raw_hiredis<set_nx_lock>(), tranca_mutex()}, {tranca_px_lock()}) &&
                     add_with_peers("rtt_1ms_contended",
                                    {.threads = 16,
                                     .clients = 16,
                                     .section = std::chrono::microseconds{10},
                                     .servers = deployment::rtt_1ms,
                                     .operations = 400},
                                    {raw_hiredis<wake_list_lock>(), tranca_mutex()}, {tranca_px_lock()});

}  // namespace
}  // namespace tranca::bench
