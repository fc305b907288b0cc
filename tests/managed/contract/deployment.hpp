// TRANCA_TEST_DEPLOYMENT selects how the clients of a contract test reach each master:
//
//     (unset)       directly
//     no_channels   directly, as an ACL user without access to Pub/Sub channels; see shared_server()
//     one_ticket    directly, with max_queued_waiters = 1, so that most waiters of a semaphore stay in their client
//     haproxy       through HAProxy
//     twemproxy     through twemproxy, which shards the keys over that master and a second server
//
// Tests inspect the master and inject faults into it directly, so twemproxy is set up to route the test's key there.
#pragma once

#include "support/real_proxy.hpp"

namespace tranca::testing {

class deployment {
public:
    /// Sets up the deployment for shared_server(master). If the proxy is not installed, the process exits with status
    /// 77, which ctest reports as skipped.
    deployment(std::size_t master, const std::string& key);

    [[nodiscard]] address tcp() const { return proxy_ ? proxy_->tcp() : servers_.front()->tcp(); }
    [[nodiscard]] bool is_sharded() const { return servers_.size() > 1; }
    [[nodiscard]] const std::vector<redis_server*>& servers() const { return servers_; }

    /// Returns a connection that reaches keys on any shard. It supports only simple single-key commands.
    [[nodiscard]] raw_client by_key() const { return is_sharded() ? proxy_->raw() : servers_.front()->raw(); }

    /// Returns the error that a client sees in this deployment when a direct connection would report `direct`.
    [[nodiscard]] errc reported(errc direct) const;

private:
    void start_twemproxy(redis_server& second, const std::string& key);

    std::vector<redis_server*> servers_;
    std::shared_ptr<real_proxy> proxy_;
};

}  // namespace tranca::testing
