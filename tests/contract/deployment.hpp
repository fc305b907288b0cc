// What stands between the clients of a contract test and one of its masters, as selected by TRANCA_TEST_DEPLOYMENT:
//
//     (unset)       nothing
//     no_channels   nothing, but the ACL user may use no channel; see shared_server()
//     haproxy       HAProxy
//     twemproxy     twemproxy, over that server and a second one
//
// Tests inspect and break the server directly. So behind twemproxy it is the shard that has the test's key.
#pragma once

#include "support/real_proxy.hpp"

namespace tranca::testing {

class deployment {
public:
    /// In front of shared_server(master). Exits with 77, which ctest counts as skipped, if the proxy is not installed.
    deployment(std::size_t master, const std::string& key);

    [[nodiscard]] address tcp() const { return proxy_ ? proxy_->tcp() : servers_.front()->tcp(); }
    [[nodiscard]] bool is_sharded() const { return servers_.size() > 1; }
    [[nodiscard]] const std::vector<redis_server*>& servers() const { return servers_; }

    /// A connection that finds any key. It knows only simple commands with one key.
    [[nodiscard]] raw_client by_key() const { return is_sharded() ? proxy_->raw() : servers_.front()->raw(); }

    /// The error that a client gets here, if it would get `direct` from the server itself.
    [[nodiscard]] errc reported(errc direct) const;

private:
    void start_twemproxy(redis_server& second, const std::string& key);

    std::vector<redis_server*> servers_;
    std::shared_ptr<real_proxy> proxy_;
};

}  // namespace tranca::testing
