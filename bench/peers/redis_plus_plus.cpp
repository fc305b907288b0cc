// Benchmarks the RedMutex of redis-plus-plus, using the suite's workload code. README.md describes the protocol.

#include <algorithm>
#include <atomic>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include <sw/redis++/patterns/redlock.h>
#include <sw/redis++/redis++.h>

#include "support/workload.hpp"

namespace tranca::bench {
namespace {

using master_clients = std::vector<std::shared_ptr<sw::redis::Redis>>;

class red_mutex final : public lock {
public:
    red_mutex(const master_clients& masters, const std::shared_ptr<sw::redis::LockWatcher>& watcher,
              const std::string& name, milliseconds ttl)
        : redis_(masters.front()),
          mutex_(
              masters.begin(), masters.end(), name, [this](const std::exception_ptr&) { lost_ = true; }, {.ttl = ttl},
              watcher) {}

    // lock() alone would sleep before its first attempt.
    void acquire() override {
        if (!mutex_.try_lock()) mutex_.lock();
    }

    bool release() override {
        mutex_.unlock();
        return !lost_.exchange(false);
    }

    bool increment(const std::string& key) override {
        acquire();
        redis_->set(key, successor(redis_->get(key).value()));
        return release();
    }

private:
    std::shared_ptr<sw::redis::Redis> redis_;
    std::atomic<bool> lost_{false};
    sw::redis::RedMutex mutex_;
};

std::shared_ptr<sw::redis::Redis> connect_to(const connection_options& where, const client_settings& settings) {
    sw::redis::ConnectionOptions server;
    server.host = where.host;
    server.port = where.port;
    server.db = where.database;
    server.password = where.password;
    if (!where.user.empty()) server.user = where.user;
    // RedMutex asks one master after another, so without a timeout it would wait for a silent one forever.
    if (settings.servers.size() > 1) server.socket_timeout = milliseconds{50};
    const sw::redis::ConnectionPoolOptions pool{
        .size = static_cast<std::size_t>(std::min(settings.threads, 16))};  // A larger pool is no faster.
    return std::make_shared<sw::redis::Redis>(server, pool);
}

lock_factory make_client(const client_settings& settings) {
    master_clients masters;
    for (const auto& where : settings.servers)
        masters.push_back(connect_to(where, settings));
    const auto watcher = std::make_shared<sw::redis::LockWatcher>();
    // RedMutex renews twice per TTL instead of three times, so a shorter TTL gives it the same renewal interval.
    const auto ttl = settings.lease * 2 / 3;
    return [=](const std::string& name) { return std::make_unique<red_mutex>(masters, watcher, name, ttl); };
}

std::string read_line() {
    std::string line;
    std::getline(std::cin, line);
    return line;
}

struct remote_stopwatch final : stopwatch {
    void start() override { notify("start"); }
    void stop() override { notify("stop"); }

    static void notify(const char* event) {
        std::cout << event << std::endl;
        read_line();
    }
};

connection_options read_server() {
    connection_options where;
    where.host = read_line();
    where.port = std::stoi(read_line());
    where.database = std::stoi(read_line());
    where.user = read_line();
    where.password = read_line();
    return where;
}

trial parse_request(const std::string& line, const std::vector<connection_options>& servers) {
    trial run{.spec = {}, .servers = servers, .name_prefix = {}};
    std::string kind;
    int section_us = 0;
    int spread_us = 0;
    int pause_us = 0;
    int lease_ms = 0;
    std::istringstream{line} >> kind >> run.spec.threads >> run.spec.clients >> run.spec.names >> section_us >>
        spread_us >> pause_us >> lease_ms >> run.spec.operations >> run.name_prefix;
    if (kind == "hand_overs") run.spec.kind = pattern::hand_overs;
    if (kind == "turns") run.spec.kind = pattern::turns;
    if (kind == "updates") run.spec.kind = pattern::updates;
    run.spec.section = std::chrono::microseconds{section_us};
    run.spec.spread = std::chrono::microseconds{spread_us};
    run.spec.pause = std::chrono::microseconds{pause_us};
    run.spec.lease = milliseconds{lease_ms};
    return run;
}

}  // namespace
}  // namespace tranca::bench

int main() {
    using namespace tranca::bench;
    auto server = read_server();
    read_line();  // The warm-up key prefix is not needed.
    std::cout << "ready" << std::endl;
    while (std::getline(std::cin, server.host)) {
        std::vector<tranca::connection_options> servers;
        for (std::istringstream ports{read_line()}; ports >> server.port;)
            servers.push_back(server);
        // The login and the database belong to the single server, whereas the masters of a quorum are temporary.
        if (servers.size() > 1)
            for (auto& master : servers)
                master = {.host = master.host, .port = master.port};
        const auto request = read_line();
        remote_stopwatch timer;
        const outcome result = run_workload(parse_request(request, servers), {"", make_client}, timer);
        std::cout << result.overlaps << ' ' << result.lost << ' ' << result.max_per_thread << ' '
                  << result.min_per_thread;
        for (const double latency : result.latencies_us)
            std::cout << ' ' << latency;
        std::cout << std::endl;
    }
}
