// Many threads want the same name: how often is it granted, and how evenly?

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// Long enough that the check of exclusion sees two holders.
constexpr std::chrono::microseconds section{10};

const bool contended_mutex =
    // A client for each thread, like 16 processes.
    add_with_peers("contended_mutex", {.threads = 16, .clients = 16, .section = section},
                   {raw_hiredis<wake_list_lock>(), tranca_mutex()}) &&
    add_with_peers("contended_mutex_one_client", {.threads = 16, .section = section},
                   {raw_hiredis<wake_list_lock>(), tranca_mutex()}) &&
    add("contended_semaphore", {.threads = 16, .clients = 16, .limit = 5, .section = section},
        {raw_hiredis<script_semaphore>(), tranca_semaphore()});

}  // namespace
}  // namespace tranca::bench
