#pragma once

// Registers benchmarks with Google Benchmark. Every file in bench/suite includes this.
//
//     const bool eight_threads = add("eight_threads", {.threads = 8, .names = 8},
//                                    {raw_hiredis<set_nx_lock>(), tranca_mutex()});
//
// That makes eight_threads/raw_hiredis and eight_threads/tranca. A run that breaks exclusion ends the program.

#include <functional>
#include <set>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>

#include "support/raw_hiredis.hpp"
#include "support/with_tranca.hpp"
#include "support/workload.hpp"

namespace tranca::bench {

/// Registers NAME/LIBRARY for each library. Returns true, so that it can initialize a variable.
bool add(const std::string& name, const workload& work, const std::vector<library>& libraries);

/// The same, and NAME/PEER for each peer of `bench/run --peers`. Only for a mutex on a single server.
bool add_with_peers(const std::string& name, const workload& work, const std::vector<library>& libraries);

/// Registers a benchmark that is not a workload. Each run gets a new prefix for its keys.
benchmark::internal::Benchmark* add_function(const std::string& name,
                                             std::function<void(benchmark::State&, const std::string& prefix)> run);

/// The names of all benchmarks, each up to its first slash.
[[nodiscard]] const std::set<std::string>& workloads();

/// After Ctrl-C no further run begins.
void stop_on_signals();
[[nodiscard]] bool interrupted();

/// Sets how many workloads the progress line shows as completed.
void set_progress(std::size_t completed, std::size_t total);

/// Erases the progress line from the terminal.
void clear_progress();

}  // namespace tranca::bench
