// Redis is rarely on loopback: one thread, and 16 clients that want one name, with a millisecond more for a round trip.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool distant = add_with_peers("rtt_1ms_uncontended", {.servers = deployment::distant, .operations = 100},
                                    {raw_hiredis<set_nx_lock>(), tranca_mutex()}) &&
                     add_with_peers("rtt_1ms_contended",
                                    {.threads = 16,
                                     .clients = 16,
                                     .section = std::chrono::microseconds{10},
                                     .servers = deployment::distant,
                                     .operations = 400},
                                    {raw_hiredis<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
