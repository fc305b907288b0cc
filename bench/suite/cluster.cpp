// many_names on a Redis Cluster of three masters. `busiest_us` shows what the Cluster adds: its busiest node limits it.
//
// And one contended name, on three and on six masters. A Cluster sends each notice to every node. `idlest_us` shows what
// that costs a node that has no part in the lock. The twin polls, so it sends no notices.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// Connects to the node that owns its key, and follows no redirect.
class cluster_twin final : public lock {
public:
    cluster_twin(raw_connection& first_node, const std::string& name, const client_settings& settings)
        : owner_(settings.servers[cluster_node_of(slot_of(first_node, "lock:" + name), settings.servers.size())]),
          lock_(owner_, name, settings) {}

    void acquire() override { lock_.acquire(); }
    bool release() override { return lock_.release(); }

private:
    static std::size_t slot_of(raw_connection& any_node, const std::string& key) {
        return static_cast<std::size_t>(any_node.call({"CLUSTER", "KEYSLOT", key}).integer());
    }

    raw_connection owner_;
    set_nx_lock lock_;
};

// Each lock opens its own connection, so the threads can share this client.
library shared_cluster_twin() {
    return {.name = "by_hand", .make_client = by_hand<cluster_twin>().make_client, .thread_safe = true};
}

const bool three_nodes =
    add("cluster", {.threads = 512, .names = 512, .servers = deployment::cluster, .operations = 25'600},
        {shared_cluster_twin(), tranca_mutex()});

bool add_broadcast(const std::string& name, deployment servers) {
    return add(name, {.threads = 4, .clients = 4, .servers = servers, .operations = 1'000},
               {shared_cluster_twin(), tranca_mutex()});
}

const bool broadcast =
    add_broadcast("broadcast_3", deployment::cluster) && add_broadcast("broadcast_6", deployment::large_cluster);

}  // namespace
}  // namespace tranca::bench
