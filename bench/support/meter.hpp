#pragma once

// Runs Google Benchmark's timer for one run, and sets the counters that bench/README.md explains.

#include <ctime>
#include <deque>
#include <vector>

#include "support/servers.hpp"
#include "support/workload.hpp"
#include <benchmark/benchmark.h>
#include <tranca/basic.hpp>

namespace tranca::bench {

class meter final : public stopwatch {
public:
    /// Connections count from here on. `client` is the process that uses the locks.
    meter(benchmark::State& state, const std::vector<endpoint>& servers, pid_t client);
    ~meter() override;

    /// All iterations of the state happen between start() and stop().
    void start() override;
    void stop() override;

    /// How often the first server has executed PEXPIRE or PEXPIREAT between start() and stop(). Zero if it does not say.
    [[nodiscard]] std::int64_t expiries_set() const;

    /// Sets the counters, most of them per operation.
    void report(std::int64_t operations, std::vector<double> latencies_us);

private:
    /// Totals since a server was started.
    struct server_usage {
        double seconds;
        double reads;
        double commands;
        double connections;
        std::int64_t expiries_set;
    };

    struct snapshot {
        std::vector<server_usage> servers;
        double client_seconds = 0;
        std::chrono::duration<double> stolen{};
        clock::time_point time;
    };

    [[nodiscard]] snapshot take_snapshot();

    benchmark::State& state_;
    outage_watch outage_watch_;  // connects first, so that the first snapshot counts its connections
    std::deque<basic::connection> servers_;
    clockid_t client_clock_;
    bool is_running_ = false;
    snapshot created_;
    snapshot started_;
    snapshot stopped_;
};

}  // namespace tranca::bench
