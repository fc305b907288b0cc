// Runs a master and its replica behind one address, for testing failovers that lose writes.
//
//     replica_pair pair;
//     connection redis{pair.url()};  // Connects to the current master.
//     pair.stop_replication();  // Later writes do not reach the replica.
//     auto held = lock.acquire();
//     pair.fail_over();  // The new master does not have the lock.
//
// The address is a tcp_proxy: fail_over() resets its connections and sends new ones to the promoted server.
#pragma once

#include <string>

#include "support/deadline.hpp"
#include "support/redis_server.hpp"
#include "support/tcp_proxy.hpp"

namespace tranca::testing {

class replica_pair {
public:
    replica_pair()
        : master_{redis_server_options{{"--repl-diskless-sync", "yes", "--repl-diskless-sync-delay", "0"}}},
          proxy_{master_.tcp()} {
        replica_.checked_command({"REPLICAOF", "127.0.0.1", std::to_string(master_.port())});
        wait_in_sync();
    }

    [[nodiscard]] std::string url() const { return proxy_.url(); }
    [[nodiscard]] redis_server& master() { return master_; }
    [[nodiscard]] redis_server& replica() { return replica_; }
    [[nodiscard]] tcp_proxy& proxy() { return proxy_; }

    // Waits until the replica has received every write made before the call.
    void wait_in_sync() {
        auto master = master_.raw();
        auto replica = replica_.raw();
        const auto written = std::stoll(master.info("master_repl_offset"));
        wait_or_throw(std::chrono::seconds{15}, "the replica did not catch up with its master", [&] {
            return replica.info("master_link_status") == "up" &&
                   std::stoll(replica.info("slave_repl_offset")) >= written;
        });
    }

    // Detaches the replica, which keeps the data that it has received so far.
    void stop_replication() { replica_.checked_command({"REPLICAOF", "NO", "ONE"}); }

    // Kills the master and promotes the replica.
    void fail_over() {
        master_.sigkill();
        stop_replication();
        proxy_.redirect(replica_.tcp());
        proxy_.reset_connections();
    }

private:
    redis_server master_;
    redis_server replica_;
    tcp_proxy proxy_;
};

}  // namespace tranca::testing
