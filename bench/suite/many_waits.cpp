// One client waits for 1,000 locks at once: how many connections does it need, and how long is a hand-over then?

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool many_waits = add_with_peers("many_waits", {.kind = pattern::hand_overs, .names = 1000, .operations = 1000},
                                       {by_hand<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
