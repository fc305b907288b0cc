// 512 threads of one process, each with a name of its own: how many cycles one client and one server can do.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool many_names = add_with_peers("many_names", {.threads = 512, .names = 512, .operations = 25'600},
                                       {by_hand<set_nx_lock>(), tranca_mutex(), tranca_mutex(fencing::off)});

}  // namespace
}  // namespace tranca::bench
