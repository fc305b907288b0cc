// Many threads want the same name: how often is it granted, and how evenly?

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// Long enough that the check of exclusion sees two holders.
constexpr std::chrono::microseconds section{10};

const bool one_name =
    // A client for each thread, like 16 processes.
    add_with_peers("one_name", {.threads = 16, .clients = 16, .section = section},
                   {by_hand<wake_list_lock>(), tranca_mutex()}) &&
    add_with_peers("one_name_one_client", {.threads = 16, .section = section},
                   {by_hand<wake_list_lock>(), tranca_mutex()}) &&
    add("one_semaphore", {.threads = 16, .clients = 16, .limit = 5, .section = section},
        {by_hand<script_semaphore>(), tranca_semaphore()});

}  // namespace
}  // namespace tranca::bench
