// TLS to every node of a Cluster, also to those that were learnt from others.
#include "support/cluster_fixture.hpp"

namespace tranca::testing {
namespace {

cluster_set& set_with_tls() {
    static cluster_set set{6s, &certificates()};
    return set;
}

class ClusterTls : public cluster_fixture {
protected:
    ClusterTls() : cluster_fixture{set_with_tls()} {}

    [[nodiscard]] bool leads_to_tls(const std::string& name) {
        const auto where = redis.server(name);
        return where.kind == endpoint::transport::tls && where.port == owner_of(name).tls().port;
    }

    const std::string options = "?connect_timeout=20s&command_timeout=5s";  // a handshake takes long on a busy machine
    const std::string trusting = options + "&ca_file=" + certificates().ca().native();
    client redis{set.tls_url() + trusting};
};

TEST_F(ClusterTls, WorksWithEveryNodeAndAfterASlotMoves) {
    const client other{set.tls_url() + trusting};
    for (std::size_t node = 0; node < cluster_set::masters; ++node) {
        const auto name = name_at(node);
        auto held = mutex{redis, name, {.lease = renewed_often}}.acquire();
        guard next;
        std::jthread waiter{[&] { next = mutex{other, name}.try_acquire_for(60s); }};
        EXPECT_TRUE(eventually(10s, [&] { return has_a_waiter(owner_of(name)); }));
        EXPECT_TRUE(leads_to_tls(name));
        move_elsewhere(name);
        EXPECT_TRUE(held.extend());  // after a MOVED that names the other port
        EXPECT_TRUE(
            eventually(generous_timeout, [&] { return leads_to_tls(name); }));  // a search may have been under way
        EXPECT_TRUE(is_renewed(held));
        EXPECT_EQ(held.release(), release_result::released);
        waiter.join();
        EXPECT_TRUE(next);
    }
}

TEST_F(ClusterTls, RefusesUntrustedNodes) {
    const client stranger{set.tls_url() + options + "&ca_file=" + certificates().unrelated_ca().native()};
    EXPECT_TRUE(fails_with(errc::tls_failed, "certificate", [&] { return mutex(stranger, name_at(0)).try_acquire(); }));
}

}  // namespace
}  // namespace tranca::testing
