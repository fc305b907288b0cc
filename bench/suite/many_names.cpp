// 512 threads of one process, each with a name of its own: how many cycles one client and one server can do.
// And 8 such threads, which are too few to fill a pipeline.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool many_names = add_with_peers("many_names", {.threads = 512, .names = 512, .operations = 25'600},
                                       {by_hand<set_nx_lock>(), tranca_mutex(), tranca_mutex(fencing::off)});

const bool few_names =
    add_with_peers("few_names", {.threads = 8, .names = 8}, {by_hand<set_nx_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
