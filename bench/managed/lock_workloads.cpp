// Adds managed::mutex to the workloads of suite/lock_workloads.cpp. In a read-modify-write, it writes with commit().

#include "suite/lock_workloads.hpp"

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

bool add_lock_workloads() {
    for (const auto& [name, spec] : lock_workloads())
        add(name, spec, {tranca_mutex()});
    return true;
}

const bool mutexes = add_lock_workloads();
const bool unfenced =
    add("separate_locks_512", lock_workloads().at("separate_locks_512"), {tranca_mutex(fencing::off)});

}  // namespace
}  // namespace tranca::bench
