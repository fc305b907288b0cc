#include "support/meter.hpp"

#include <algorithm>

#include "support/system.hpp"

namespace tranca::bench {

meter::meter(benchmark::State& state, const std::vector<connection_options>& servers, pid_t client)
    : state_(state), outage_watchdog_(servers), servers_(connect_to_all(servers)), client_clock_(cpu_clock_of(client)) {
    created_ = take_snapshot();
}

meter::~meter() {
    if (is_running_) state_.KeepRunningBatch(state_.max_iterations);
}

// The first call to KeepRunningBatch() starts the timer and consumes all iterations, so the second one stops it.
void meter::start() {
    started_ = take_snapshot();
    is_running_ = state_.KeepRunningBatch(state_.max_iterations);
}

void meter::stop() {
    is_running_ = state_.KeepRunningBatch(state_.max_iterations);
    stopped_ = take_snapshot();
}

void meter::report(std::int64_t operations, std::vector<double> latencies_us) {
    const auto count = static_cast<double>(operations);
    auto& counters = state_.counters;
    std::vector<double> server_times_us;
    for (std::size_t i = 0; i < servers_.size(); ++i) {
        const auto& before = started_.servers[i];
        const auto& after = stopped_.servers[i];
        const double server_cpu_us = (after.seconds - before.seconds) * 1e6 / count;
        counters["server_cpu_us"] += server_cpu_us;
        server_times_us.push_back(server_cpu_us);
        // The meter's own INFO command is subtracted.
        counters["socket_reads"] += (after.reads - before.reads - 1) / count;
        counters["commands"] += (after.commands - before.commands - 1) / count;
        counters["connections"] += after.connections - created_.servers[i].connections;
    }
    if (servers_.size() > 1) {
        counters["max_node_cpu_us"] = std::ranges::max(server_times_us);
        counters["min_node_cpu_us"] = std::ranges::min(server_times_us);
    }
    counters["client_cpu_us"] = (stopped_.client_seconds - started_.client_seconds) * 1e6 / count;
    counters["steal_cores"] = (stopped_.stolen - started_.stolen) / (stopped_.time - started_.time);

    if (latencies_us.empty()) return;
    std::sort(latencies_us.begin(), latencies_us.end());
    counters["p50_us"] = latencies_us[latencies_us.size() / 2];
    counters["p99_us"] = latencies_us[latencies_us.size() * 99 / 100];
    counters["max_us"] = latencies_us.back();
}

meter::snapshot meter::take_snapshot() {
    snapshot result;
    for (auto& server : servers_) {
        const auto info = server.command({"INFO", "all"});
        const auto number = [&](std::string_view name) { return std::atof(info_field(info.text(), name).c_str()); };
        result.servers.push_back({.seconds = number("used_cpu_user") + number("used_cpu_sys"),
                                  .reads = number("total_reads_processed"),
                                  .commands = number("total_commands_processed"),
                                  .connections = number("total_connections_received")});
    }
    timespec time{};
    clock_gettime(client_clock_, &time);
    result.client_seconds = static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
    result.stolen = steal_time();
    result.time = clock::now();
    return result;
}

}  // namespace tranca::bench
