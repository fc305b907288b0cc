// Runs a Redis Cluster of three masters and three replicas on free loopback ports.
//
//     cluster_set set{1'500ms};
//     connection redis{set.url()};
//     auto& dead = set.owner_of(866);
//     dead.sigkill();
//     set.wait_for_failover(dead, 866);
//
// The constructor takes the cluster-node-timeout. Tests without a failover use a long one, so that a slow node on a
// busy machine is not considered down. The topology is never cached; every function queries the servers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "support/redis_server.hpp"

namespace tranca::testing {

class cluster_set {
public:
    static constexpr std::size_t size = 6;
    static constexpr std::size_t masters = 3;  // Initially, these are the first three servers.
    static constexpr unsigned slots = 16'384;

    // If `tls` is given, the nodes use TLS among themselves and offer it to clients on a second port. The certificates
    // must outlive the Cluster. The nodes' own arguments are appended to those in `common`.
    explicit cluster_set(std::chrono::milliseconds node_timeout, const tls_certificates* tls = nullptr,
                         redis_server_options common = {});

    // Starts an empty node with the settings of the others, which has not joined the Cluster.
    [[nodiscard]] std::unique_ptr<redis_server> start_node() const { return std::make_unique<redis_server>(options_); }

    [[nodiscard]] std::string url(std::string_view credentials = {}) const;
    [[nodiscard]] std::string tls_url() const;  // rediss-cluster://127.0.0.1:A,127.0.0.1:B,127.0.0.1:C
    [[nodiscard]] redis_server& server(std::size_t index) { return *servers_.at(index); }
    [[nodiscard]] std::size_t index_of(const redis_server& server) const;

    // Returns the slot's owner according to the first running node. Throws if the slot is unassigned.
    [[nodiscard]] redis_server& owner_of(unsigned slot);
    [[nodiscard]] std::vector<std::size_t> master_indices();

    // These are the three steps of a slot migration. Between them, the slot's keys can be split across both nodes.
    void begin_move(unsigned slot, redis_server& from, redis_server& to);
    // Migrates the keys of the slot that start with `prefix`.
    void move_keys(unsigned slot, redis_server& from, redis_server& to, std::string_view prefix = {});
    void end_move(unsigned slot, redis_server& from, redis_server& to);
    // Runs a complete migration to the server with index `to`. Clients may keep using the slot meanwhile.
    void move_slot(unsigned slot, std::size_t to);

    // Waits until every running node reports a healthy Cluster and each master has an up-to-date replica.
    void wait_until_healthy();
    // Waits until each replica has caught up with its master.
    void wait_in_sync();
    // Waits until all other nodes agree that `slot` has passed from `dead` to a new owner.
    void wait_for_failover(const redis_server& dead, unsigned slot);
    // Restarts dead nodes, cancels unfinished migrations, and deletes all keys, scripts and statistics.
    void clear();

    // Creates an ACL user with access to all keys on every node.
    void set_user(const std::string& user, const std::string& password, const std::string& permissions);

    // Counts the error replies that start with `word` on all nodes since clear().
    [[nodiscard]] std::int64_t error_count(std::string_view word);

private:
    [[nodiscard]] std::string hosts(address (redis_server::*where)() const) const;
    [[nodiscard]] bool is_healthy();
    [[nodiscard]] std::string id_of(redis_server& server);
    void join();
    void assign_slots();
    void close_open_slots(redis_server& server);
    void attach_replicas();

    redis_server_options options_;
    std::array<std::unique_ptr<redis_server>, size> servers_;
};

}  // namespace tranca::testing
