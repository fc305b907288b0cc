// Tests TLS connections to all nodes of a Cluster, including those that the client discovers through other nodes.
#include "managed/support/cluster_client.hpp"

namespace tranca::testing {
namespace {

cluster_set& set_with_tls() {
    static cluster_set set{6s, &certificates()};
    return set;
}

class ClusterTls : public cluster_fixture {
protected:
    ClusterTls() : cluster_fixture{set_with_tls()} {}

    [[nodiscard]] bool is_routed_over_tls(const std::string& name) {
        const auto where = redis.server(name);
        return where.kind == endpoint::transport::tls && where.port == owner_of(name).tls().port;
    }

    const std::string options = "?connect_timeout=20s&command_timeout=5s";  // a handshake is slow on a busy machine
    const std::string trusted_options = options + "&ca_file=" + certificates().ca().native();
    client redis{set.tls_url() + trusted_options};
};

TEST_F(ClusterTls, WorksWithEveryNodeAndAfterASlotMoves) {
    const client other{set.tls_url() + trusted_options};
    for (std::size_t node = 0; node < cluster_set::masters; ++node) {
        const auto name = name_at(node);
        auto held = mutex{redis, name, {LEASE_FIELDS(renewed_often)}}.acquire();
        guard next;
        std::jthread waiter{[&] { next = mutex{other, name}.try_acquire_for(60s); }};
        EXPECT_TRUE(eventually(10s, [&] { return has_a_waiter(owner_of(name)); }));
        EXPECT_TRUE(is_routed_over_tls(name));
        move_elsewhere(name);
        EXPECT_TRUE(held.extend());  // follows a MOVED that may name the non-TLS port
        // A slot map refresh may have been in flight during the migration.
        EXPECT_TRUE(eventually(generous_timeout, [&] { return is_routed_over_tls(name); }));
        EXPECT_TRUE(is_renewed(held));
        EXPECT_EQ(held.release(), release_result::released);
        waiter.join();
        EXPECT_TRUE(next);
    }
}

TEST_F(ClusterTls, RejectsUntrustedNodes) {
    const client with_wrong_ca{set.tls_url() + options + "&ca_file=" + certificates().unrelated_ca().native()};
    EXPECT_TRUE(
        fails_with(errc::tls_failed, "certificate", [&] { return mutex(with_wrong_ca, name_at(0)).try_acquire(); }));
}

}  // namespace
}  // namespace tranca::testing
