// many_names on a Redis Cluster of three masters. `busiest_us` shows what the Cluster adds: its busiest node limits it.

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// Connects to the node that owns its key, and follows no redirect.
class cluster_twin final : public lock {
public:
    cluster_twin(connection& first_node, const std::string& name, const client_settings& settings)
        : owner_(settings.servers[node_of(first_node, "lock:" + name)]), lock_(owner_, name, settings) {}

    void acquire() override { lock_.acquire(); }
    bool release() override { return lock_.release(); }

private:
    static std::size_t node_of(connection& any_node, const std::string& key) {
        return cluster_node_of(static_cast<std::size_t>(any_node.call({"CLUSTER", "KEYSLOT", key}).integer()));
    }

    connection owner_;
    set_nx_lock lock_;
};

// Each lock opens its own connection, so the threads can share this client.
library shared_cluster_twin() {
    return {.name = "by_hand", .make_client = by_hand<cluster_twin>().make_client, .thread_safe = true};
}

const bool three_nodes =
    add("cluster", {.threads = 512, .names = 512, .servers = deployment::cluster, .operations = 25'600},
        {shared_cluster_twin(), tranca_mutex()});

}  // namespace
}  // namespace tranca::bench
