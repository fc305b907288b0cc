// Where a run of the fault programme takes place: servers behind proxies, client processes, a fenced register, and
// their history.
//
//     arena running{{.clients = 6, .load = {.kind = "mutex"}}, seed};
//     running.inject("kill_client");
//     const history all = running.end();                 // ends the clients, looks for leftovers, and collects
//
// The nemesis records a fault before it begins, and the end of a stop after it is over, so that no client is blamed for
// it.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "support/cluster_set.hpp"
#include "support/process.hpp"
#include "support/real_proxy.hpp"
#include "support/redis_server.hpp"
#include "support/replica_pair.hpp"
#include "support/sentinel_set.hpp"
#include "support/tcp_proxy.hpp"
#include "support/temporary_directory.hpp"
#include "verify/faults/fenced_register.hpp"
#include "verify/faults/observer.hpp"
#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

/// separate: one server, or the masters of a quorum. A Cluster has no proxies, since its nodes announce their own
/// ports. sharded: two servers behind twemproxy.
enum class deployment { separate, sharded, replica_pair, sentinel, cluster };

struct arena_settings {
    deployment kind{deployment::separate};
    std::size_t servers{1};
    std::size_t clients{6};
    bool on_disk{false};          // appendonly, fsync always
    bool has_channels{true};      // false: the clients' account may use none, so waiters poll
    bool has_sick_client{false};  // only the first client is behind the proxies, and the servers are observed
    fencing_checks checks{fencing_checks::reads_and_writes};
    workload_settings load{};
};

class arena {
public:
    static constexpr const char* account = "worker";  // of the clients; also its password
    static constexpr std::size_t sick_client = 0;

    arena(const arena_settings& settings, std::uint64_t seed);
    ~arena();
    arena(const arena&) = delete;
    arena& operator=(const arena&) = delete;

    /// One fault, by its name in nemesis.cpp. All is well again when it returns.
    void inject(const std::string& fault);

    /// Ends the clients by SIGTERM, waits for leases to end, and looks for leftovers. Throws if a client ends in
    /// another way.
    history end();

    [[nodiscard]] instant begun() const { return begun_; }
    [[nodiscard]] milliseconds between(milliseconds least, milliseconds most);

    /// Returns the settings for a new client, with its own seed and history file.
    [[nodiscard]] workload_settings next_client_settings(std::size_t number);

    // For the nemesis.
    [[nodiscard]] std::size_t below(std::size_t bound) { return random_() % bound; }
    [[nodiscard]] const workload_settings& load() const { return settings_.load; }
    [[nodiscard]] std::vector<testing::redis_server*> masters();
    [[nodiscard]] testing::redis_server& server();  // one of the masters
    [[nodiscard]] testing::cluster_set& cluster() { return *cluster_; }
    [[nodiscard]] testing::tcp_proxy& proxy();
    [[nodiscard]] testing::replica_pair& pair() { return *pair_; }
    [[nodiscard]] const std::vector<std::unique_ptr<testing::tcp_proxy>>& proxies() const { return proxies_; }
    [[nodiscard]] std::size_t any_client() { return below(clients_.size()); }
    void kill_client(std::size_t number);  // by kill -9; another one takes its place
    void stop_client(std::size_t number, milliseconds time);
    void order_sickness(const std::string& name);   // of sickness.cpp; returns when it is over
    void record_health(const std::string& change);  // of the sick client: "sick" or "cured"
    /// "outage", "restored" or "restart". By default it concerns all locks.
    void record_service(const std::string& change, const std::string& lock = {});

private:
    void start_servers();
    void start_shards();
    [[nodiscard]] std::vector<std::string> urls_of(std::size_t client) const;
    void start_client(std::size_t number);
    void end_clients();
    [[nodiscard]] std::vector<std::string> leftovers();
    void record_stalls(const std::stop_token& stop) const;

    arena_settings settings_;
    std::mt19937_64 random_;
    testing::temporary_directory home_;
    history_writer log_;
    std::vector<std::unique_ptr<testing::redis_server>> servers_;
    std::unique_ptr<testing::real_proxy> sharding_proxy_;
    std::vector<std::unique_ptr<testing::tcp_proxy>> proxies_;
    std::optional<testing::replica_pair> pair_;
    std::optional<testing::sentinel_set> sentinels_;
    std::optional<testing::cluster_set> cluster_;
    std::list<observer> observers_;
    std::optional<fenced_register> resource_;
    std::vector<testing::process> clients_;
    std::size_t started_{0};
    instant begun_;
    std::jthread watcher_;
};

}  // namespace tranca::faults_test
