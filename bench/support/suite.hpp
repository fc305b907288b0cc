#pragma once

// Registers benchmarks with Google Benchmark. Every file in bench/suite includes this.
//
//     const bool eight_threads = add("eight_threads", {.threads = 8, .names = 8},
//                                    {raw_hiredis<set_nx_lock>(), tranca_px_lock()});
//
// This registers eight_threads/raw_hiredis and eight_threads/tranca_px_lock. A mutual exclusion violation aborts the
// suite.

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include "support/raw_hiredis.hpp"
#include "support/with_tranca.hpp"
#include "support/workload.hpp"

namespace tranca::bench {

/// Registers NAME/LIBRARY for each library. Returns true, so that it can initialize a variable.
bool add(const std::string& name, const workload& spec, const std::vector<library>& libraries);

/// Calls add(), and also registers NAME/PEER for each peer. Only redis-plus-plus runs on several masters.
bool add_with_peers(const std::string& name, const workload& spec, const std::vector<library>& libraries);

/// Registers NAME/tranca_TITLE, and NAME/redisson_TITLE because no other peer has more than one type of lock.
bool add_with_redisson(const std::string& name, const workload& spec, const std::string& title,
                       const decltype(library::make_client)& make_client);

/// A pointer to Google Benchmark's class Benchmark, whose namespace depends on the version.
using registration = decltype(benchmark::RegisterBenchmark("", std::declval<void (*)(benchmark::State&)>()));

/// Registers a benchmark with its own measurement loop. Each run receives a unique prefix for its keys.
registration add_function(const std::string& name,
                          std::function<void(benchmark::State&, const std::string& prefix)> run);

/// Returns the names of all registered workloads, without the /LIBRARY suffix.
[[nodiscard]] const std::set<std::string>& workloads();

/// Installs signal handlers that stop the suite after the current run, so that it can delete its keys.
void stop_on_signals();
[[nodiscard]] bool interrupted();

/// Sets how many workloads the progress line shows as completed.
void set_progress(std::size_t completed, std::size_t total);

/// Erases the progress line from the terminal.
void clear_progress();

}  // namespace tranca::bench
