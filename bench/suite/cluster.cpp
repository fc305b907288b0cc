// One thread acquires and releases a px_lock in a Cluster of three masters.
//
// The lock is always on the first master, to which the baseline and the plain connection go directly. All three thus
// use the same server and keys of the same length, and tranca's two results differ only by the cost of routing.

#include <memory>
#include <string>

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

library on_first_master(library subject) {
    subject.make_client = [make_client = subject.make_client](const client_settings& settings) -> lock_factory {
        const auto make_lock = make_client(settings);
        return [=](const std::string& name) { return make_lock("{b}" + name); };  // This tag has slot 3,300.
    };
    return subject;
}

lock_factory make_cluster_client(const client_settings& settings) {
    auto options = settings.servers.front();
    for (const auto& master : settings.servers)
        options.cluster.push_back({master.host, master.port});
    const connection redis{options};
    return [=](const std::string& name) {
        return std::make_unique<tranca_lock<px_lock>>(px_lock{redis, name, {.ttl = settings.lease}});
    };
}

const bool cluster = add("cluster_one_thread", {.servers = deployment::cluster},
                         {on_first_master(raw_hiredis<set_nx_lock>()), on_first_master(tranca_px_lock()),
                          on_first_master({"tranca_cluster", make_cluster_client})});

}  // namespace
}  // namespace tranca::bench
