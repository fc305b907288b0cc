// Tests Cluster failover. Waiters keep waiting, and replicated locks are renewed on the new master. If asynchronous
// replication leads to two holders, their fencing tokens show which one is newer.
#include "managed/support/cluster_client.hpp"

namespace tranca::testing {
namespace {

struct failover_cause {
    const char* name;
    void (*begin)(redis_server& master);
};

/// Performs a manual failover, after which the old master keeps its connections and becomes a replica. The command is
/// retried because Redis silently abandons a failover that takes more than five seconds.
void fail_over_manually(redis_server& master) {
    const auto replica = master.checked_command({"ROLE"})[2][0][1].text;
    raw_client redis{address::tcp(static_cast<std::uint16_t>(std::stoi(replica)))};
    const bool replaced = eventually(60s, [&] {
        EXPECT_FALSE(redis.command({"CLUSTER", "FAILOVER"}).is_error());
        return eventually(6s, [&] { return redis.info("role") == "master"; });
    });
    EXPECT_TRUE(replaced);
}

cluster_set& fast_failover_cluster() {
    static cluster_set set{1'500ms};
    return set;
}

class ClusterFailover : public cluster_fixture, public ::testing::WithParamInterface<failover_cause> {
protected:
    ClusterFailover() : cluster_fixture{fast_failover_cluster()} {}

    const lease_options long_lease{.ttl = 60s, .renew_every = 1s};
};

TEST_P(ClusterFailover, HoldersAndWaitersSurvive) {
    const client redis{url};
    const client other{url};
    const auto name = name_at(0);
    const mutex late{other, name_at(0, 8)};
    auto& master = owner_of(name);
    auto held = mutex{redis, name, {LEASE_FIELDS(long_lease)}}.acquire();
    const semaphore permits{redis, name, 1, {LEASE_FIELDS(long_lease)}};
    auto permit = permits.acquire();
    auto reader = shared_mutex{redis, name_at(0, 9), {LEASE_FIELDS(long_lease)}}.shared().acquire();
    auto on_other_node = mutex{redis, name_at(1), {LEASE_FIELDS(long_lease)}}.acquire();
    guard next;
    std::optional<error> failure;
    std::jthread waiter{[&] {
        failure = thrown_by([&] { next = mutex{other, name, {LEASE_FIELDS(long_lease)}}.try_acquire_for(120s); });
    }};
    EXPECT_TRUE(eventually(10s, [&] { return has_a_waiter(master); }));
    set.wait_in_sync();
    GetParam().begin(master);
    EXPECT_TRUE(late.try_acquire_for(120s));  // a client that starts during the failover
    set.wait_for_failover(master, hash_slot(name));
    for (auto* const lease : {&held, &permit, &reader, &on_other_node}) {
        const auto until = lease->safe_until();
        EXPECT_TRUE(eventually(30s, [&] { return lease->safe_until() > until; }));
        EXPECT_TRUE(*lease);
    }
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_FALSE(next);
    EXPECT_TRUE(eventually(10s, [&] { return held.release() != release_result::unknown; }));
    waiter.join();
    EXPECT_FALSE(failure) << failure->what();
    EXPECT_EQ(next.release(), release_result::released);
    for (auto* const lease : {&permit, &reader, &on_other_node})
        EXPECT_EQ(lease->release(), release_result::released);
}

INSTANTIATE_TEST_SUITE_P(OfAMaster, ClusterFailover,
                         ::testing::Values(failover_cause{"Killed", [](redis_server& master) { master.sigkill(); }},
                                           failover_cause{"Frozen", [](redis_server& master) { master.freeze(); }},
                                           failover_cause{"Replaced", fail_over_manually}),
                         [](const auto& test_case) { return test_case.param.name; });

// The replica is promoted before it has received the grant, so the lock temporarily has two holders.
TEST_F(ClusterFailover, FencingTokenRejectsUnreplicatedHolder) {
    const auto name = name_at(0);
    auto& master = owner_of(name);
    const auto port = static_cast<std::uint16_t>(std::stoi(master.checked_command({"ROLE"})[2][0][1].text));
    std::size_t replica = 0;
    while (set.server(replica).port() != port)
        ++replica;
    const auto events = std::make_shared<counters>();
    const client first{url, {.on_event = *events}};
    const client second{url};
    set.server(replica).freeze();  // for less than the node timeout
    master.checked_command({"CLIENT", "KILL", "TYPE", "REPLICA"});
    auto held = mutex{first, name, {LEASE_FIELDS(long_lease)}}.acquire();
    master.sigkill();
    set.server(replica).resume();
    auto newer = mutex{second, name, {LEASE_FIELDS(long_lease)}}.try_acquire_for(120s);
    ASSERT_TRUE(newer);
    EXPECT_TRUE(fenced_write(second, name_at(1), newer.fence().value(), "new value"));
    EXPECT_FALSE(fenced_write(first, name_at(1), held.fence().value(), "stale value"));
    EXPECT_TRUE(eventually(20s, [&] { return held.lost().stop_requested(); }));
    EXPECT_EQ(held.release(), release_result::taken);
    EXPECT_TRUE(eventually(10s, [&] { return events->count(event::kind::lease_lost) == 1; }));
    EXPECT_EQ(newer.release(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
