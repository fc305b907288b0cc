// The test environment of one scenario: servers behind proxies, client processes, a fenced register and their history.
//
//     test_environment running{{.clients = 6, .load = {.kind = "px"}}, seed};
//     running.inject("kill_client");
//     const history all = running.end();
//
// A fault is recorded before it begins, and the end of a pause after it is over, so that the checkers never blame a
// client for the delay.
#pragma once

#include <memory>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "support/cluster_set.hpp"
#include "support/process.hpp"
#include "support/redis_server.hpp"
#include "support/replica_pair.hpp"
#include "support/sentinel_set.hpp"
#include "support/tcp_proxy.hpp"
#include "support/temporary_directory.hpp"
#include "verify/faults/fenced_register.hpp"
#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

/// `separate` is a single server or the masters of a quorum. A Cluster has no proxies, because its nodes announce their
/// own ports.
enum class deployment { separate, replica_pair, sentinel, cluster };

struct environment_settings {
    deployment kind{deployment::separate};
    std::size_t servers{1};
    std::size_t spare_nodes{0};  // which have yet to join the Cluster
    std::size_t clients{6};
    bool on_disk{false};          // appendonly, fsync always
    bool like_production{false};  // passwords, and for Sentinel or Cluster, configuration files and no proxies
    bool has_service{false};      // the clients know one address for all sentinels, which at first leads to the last
    milliseconds latency{0};      // of each request to a separate server
    fencing_checks checks{fencing_checks::reads_and_writes};
    workload_settings load{};
};

class test_environment {
public:
    static constexpr const char* acl_user = "worker";              // the clients' user name and password
    static constexpr const char* server_password = "for-servers";  // these two only with like_production
    static constexpr const char* sentinel_password = "for-sentinels";

    test_environment(const environment_settings& settings, std::uint64_t seed);
    ~test_environment();
    test_environment(const test_environment&) = delete;
    test_environment& operator=(const test_environment&) = delete;

    /// Injects the fault with this name in nemesis.cpp, and returns when it is over.
    void inject(const std::string& fault);

    /// Waits until a client holds a lock, and then injects the fault. A crash or pause hits that client, and the pause
    /// outlasts its lease. This is best effort, because the client may release the lock at any moment.
    void inject_while_held(const std::string& fault);

    /// Waits until every client has acquired a lock after `since`. Returns the PID of the first one that has exited or
    /// has taken 30 s instead, if there is one.
    [[nodiscard]] std::optional<pid_t> wait_for_recovery(instant since);

    /// Stops the clients with SIGTERM, records leftover keys and returns the history. Throws if a client does not exit
    /// cleanly.
    history end();

    [[nodiscard]] instant begun() const { return begun_; }
    [[nodiscard]] milliseconds between(milliseconds min, milliseconds max);
    [[nodiscard]] std::vector<std::string> shuffled(std::vector<std::string> names);

    /// Returns the settings for a new client, with its own seed and history file.
    [[nodiscard]] workload_settings next_client_settings(std::size_t number);

    // Used by the faults in nemesis.cpp.
    [[nodiscard]] std::size_t below(std::size_t bound) { return random_() % bound; }
    [[nodiscard]] const workload_settings& load() const { return settings_.load; }
    [[nodiscard]] std::vector<testing::redis_server*> all_servers();  // including replicas and stopped servers
    [[nodiscard]] std::vector<testing::redis_server*> masters();
    [[nodiscard]] testing::redis_server& server();  // a random master
    [[nodiscard]] testing::cluster_set& cluster() { return *cluster_; }
    [[nodiscard]] bool has_sentinels() const { return sentinels_.has_value(); }
    [[nodiscard]] testing::sentinel_set& sentinels() { return *sentinels_; }
    [[nodiscard]] testing::tcp_proxy& service() { return service_.value(); }
    [[nodiscard]] testing::tcp_proxy& proxy();
    [[nodiscard]] testing::replica_pair& pair() { return *pair_; }
    [[nodiscard]] std::size_t any_client() { return below(clients_.size()); }
    void kill_client(std::size_t number);  // sends SIGKILL and starts a replacement
    void stop_client(std::size_t number, milliseconds time);
    void record_step(const std::string& name) const { log_.write({.attempt = name}); }  // counts as a fault
    void record_failover(instant since) const;  // call it once the new master is known everywhere

private:
    void start_servers();
    void start_sentinels();
    void start_cluster();
    void add_acl_user(testing::redis_server& target) const;
    void start_client(std::size_t number);
    [[nodiscard]] std::size_t wait_for_holder();
    void stop_all_clients();
    [[noreturn]] void throw_client_failure(const testing::process& client,
                                           std::optional<testing::exit_status> status) const;
    void record_applied_commits();
    [[nodiscard]] std::vector<std::string> leftovers();
    void record_stalls(const std::stop_token& stop) const;

    environment_settings settings_;
    std::mt19937_64 random_;
    testing::temporary_directory directory_;
    history_writer log_;
    std::vector<std::unique_ptr<testing::redis_server>> servers_;
    std::vector<std::unique_ptr<testing::tcp_proxy>> proxies_;
    std::optional<testing::replica_pair> pair_;
    std::optional<testing::sentinel_set> sentinels_;
    std::optional<testing::tcp_proxy> service_;
    std::optional<testing::cluster_set> cluster_;
    std::optional<fenced_register> resource_;
    std::vector<testing::process> clients_;
    std::vector<std::filesystem::path> history_files_;  // of the current clients
    std::size_t started_{0};
    instant begun_;
    std::jthread watcher_;
};

}  // namespace tranca::faults_test
