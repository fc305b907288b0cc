// 512 threads with separate locks on a Cluster of three masters, whose busiest node limits the throughput.
//
// The second workload contends for one lock on three and on six masters. A Cluster sends each Pub/Sub notification to
// every node, and `min_node_cpu_us` shows what that costs a node without the lock. The baseline polls instead.

#include "managed/with_managed.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// A lock that connects directly to the node that owns its key, and does not follow redirects.
class cluster_baseline final : public lock {
public:
    cluster_baseline(raw_connection& first_node, const std::string& name, const client_settings& settings)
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
library shared_cluster_baseline() {
    return {.name = "raw_hiredis", .make_client = raw_hiredis<cluster_baseline>().make_client, .thread_safe = true};
}

const bool three_nodes =
    add("cluster", {.threads = 512, .names = 512, .servers = deployment::cluster, .operations = 25'600},
        {shared_cluster_baseline(), tranca_mutex()});

bool add_broadcast(const std::string& name, deployment servers) {
    return add(name, {.threads = 4, .clients = 4, .servers = servers, .operations = 1'000},
               {shared_cluster_baseline(), tranca_mutex()});
}

const bool broadcast = add_broadcast("cluster_pubsub_3", deployment::cluster) &&
                       add_broadcast("cluster_pubsub_6", deployment::large_cluster);

}  // namespace
}  // namespace tranca::bench
