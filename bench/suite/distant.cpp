// Redis is rarely on loopback: one thread, and 16 clients that want one name, with a millisecond more for a round trip.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool distant = add_with_peers("distant_mutex", {.servers = deployment::distant, .operations = 100},
                                    {by_hand<set_nx_lock>(), tranca_mutex()}) &&
                     add_with_peers("distant_one_name",
                                    {.threads = 16,
                                     .clients = 16,
                                     .section = std::chrono::microseconds{10},
                                     .servers = deployment::distant,
                                     .operations = 400},
                                    {by_hand<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
