// The time from one client's release until another client has the lock.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool hand_over = add_with_peers("hand_over", {.kind = pattern::hand_overs, .operations = 100},
                                      {by_hand<wake_list_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
