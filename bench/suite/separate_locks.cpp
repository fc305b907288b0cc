// 512 threads of one process, each with a name of its own: how many cycles one client and one server can do.
// And 8 such threads, which are too few to fill a pipeline.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

const bool separate_locks_512 =
    add_with_peers("separate_locks_512", {.threads = 512, .names = 512, .operations = 25'600},
                   {raw_hiredis<set_nx_lock>(), tranca_mutex(), tranca_mutex(fencing::off)});

const bool separate_locks_8 =
    add_with_peers("separate_locks_8", {.threads = 8, .names = 8}, {raw_hiredis<set_nx_lock>(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
