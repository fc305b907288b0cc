#pragma once

// Runs Google Benchmark's timer for one run, and sets the counters that bench/README.md explains.

#include <ctime>
#include <deque>
#include <vector>

#include "support/servers.hpp"
#include "support/workload.hpp"
#include <benchmark/benchmark.h>
#include <tranca/tranca.hpp>

namespace tranca::bench {

class meter final : public stopwatch {
public:
    /// Starts counting new connections. `client` is the process whose CPU time is measured.
    meter(benchmark::State& state, const std::vector<connection_options>& servers, pid_t client);
    ~meter() override;

    /// Starts the timer. All iterations of the benchmark must run between start() and stop().
    void start() override;
    void stop() override;

    /// Sets the counters, most of them per operation.
    void report(std::int64_t operations, std::vector<double> latencies_us);

private:
    /// Totals since a server was started.
    struct server_usage {
        double seconds;
        double reads;
        double commands;
        double connections;
    };

    struct snapshot {
        std::vector<server_usage> servers;
        double client_seconds = 0;
        std::chrono::duration<double> stolen{};
        clock::time_point time;
    };

    [[nodiscard]] snapshot take_snapshot();

    benchmark::State& state_;
    outage_watchdog outage_watchdog_;  // Connects before the first snapshot, so its connections are not reported.
    std::deque<connection> servers_;
    clockid_t client_clock_;
    bool is_running_ = false;
    snapshot created_;
    snapshot started_;
    snapshot stopped_;
};

}  // namespace tranca::bench
