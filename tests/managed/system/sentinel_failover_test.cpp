// Tests failover with real sentinels after the master is killed, frozen or demoted by an operator. Waiters keep
// waiting, and a holder keeps its lock if the new master has it and is notified of the loss otherwise.
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

/// A way to trigger a failover. `begin` returns without waiting for the failover to finish.
struct failover_cause {
    const char* name;
    void (*begin)(sentinel_set&, redis_server& master);
    bool manual = false;  ///< An operator requests the failover, so the sentinels need not detect anything.
};

class SentinelFailover : public sentinel_fixture, public ::testing::WithParamInterface<failover_cause> {
protected:
    void start_failover() {
        old = set.master_port();
        // Make only one replica eligible, because two sentinels might otherwise each promote a different one.
        const auto successor = set.port(set.port(0) == old ? 1 : 0);
        for (std::size_t i = 0; i < sentinel_set::size; ++i)
            if (set.port(i) != successor) set.server(i).checked_command({"CONFIG", "SET", "replica-priority", "0"});
        if (!GetParam().manual) set.enable_failure_detection();
        GetParam().begin(set, set.server_at(old));
    }
    /// Waits until a replica has been promoted and the old master is either dead or demoted.
    void wait_for_new_master() {
        auto& master = set.server_at(old);
        set.wait_for_another_master(old);
        master.resume();
        EXPECT_TRUE(!master.running() || eventually(60s, [&] { return set.role_of(old) == "slave"; }));
    }

    std::uint16_t old = 0;
};

TEST_P(SentinelFailover, HoldersAndWaitersSurvive) {
    // The TTL outlasts a slow failover, including 30 s of TILT mode on Redis 6.2.
    const lease_options long_lease{.ttl = 90s, .renew_every = 1s};
    client redis{url};
    const client other{url};
    auto held = mutex{redis, "thing", {LEASE_FIELDS(long_lease)}}.acquire();
    auto unreplicated = mutex{redis, "forgotten", {LEASE_FIELDS(long_lease)}}.acquire();
    const semaphore permits{redis, "places", 1, {LEASE_FIELDS(long_lease)}};
    auto permit = permits.acquire();
    guard next;
    std::optional<error> failure;
    std::jthread waiter{[&] {
        failure = thrown_by([&] { next = mutex{other, "thing", {.ttl = 20s}}.try_acquire_for(120s); });
    }};
    EXPECT_TRUE(wait_for_waiter(set.master()));
    set.wait_in_sync();
    start_failover();
    const client late{url};  // starts during the failover
    EXPECT_TRUE(mutex(late, "late").try_acquire_for(120s));
    wait_for_new_master();
    const auto end = unreplicated.safe_until();
    EXPECT_TRUE(eventually(30s, [&] {
        // Simulate a lock that was not replicated.
        static_cast<void>(query_master([](auto& raw) { return raw.del("lock:forgotten"); }));
        return unreplicated.lost().stop_requested();
    }));
    EXPECT_LT(clock::now(), end);  // the server's reply caused the loss, not the timer
    for (auto* const lease : {&held, &permit}) {
        const auto until = lease->safe_until();
        EXPECT_TRUE(eventually(30s, [&] { return lease->safe_until() > until; }));
        EXPECT_TRUE(*lease);
    }
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_FALSE(next);
    EXPECT_EQ(permit.release(), release_result::released);
    EXPECT_EQ(held.release(), release_result::released);
    waiter.join();
    EXPECT_FALSE(failure) << failure->what();
    EXPECT_EQ(next.release(), release_result::released);
    EXPECT_EQ(redis.server().port, set.master_port());
}

TEST_P(SentinelFailover, CommitWritesOnlyIfTheNewMasterHasTheLock) {
    client redis{url};
    const mutex_options options{.ttl = 180s, .renew_every = 0s};
    const command_list increment{{"INCR", "count"}};
    auto held = mutex{redis, "thing", options}.acquire();
    auto unreplicated = mutex{redis, "forgotten", options}.acquire();
    held.transaction(increment);  // Leaves a connection to the old master in the pool.
    set.wait_in_sync();
    start_failover();
    wait_for_new_master();
    EXPECT_TRUE(mutex(redis, "late").try_acquire_for(120s));

    set.master().raw().del("lock:forgotten");  // Simulates a lock that was not replicated.
    EXPECT_THROW(unreplicated.commit(increment), lease_lost);
    EXPECT_EQ(held.commit(increment)[0].integer(), 2);
    EXPECT_EQ(set.master().raw().get("count"), "2");
    EXPECT_EQ(set.master().raw().exists("lock:thing"), 0);
}

TEST_P(SentinelFailover, RemainingReplicaAcknowledgesRenewals) {
    const client redis{url};
    const mutex_options options{.ttl = 90s, .renew_every = 1s, .replicas = {.count = 1, .renewals = true}};
    auto held = mutex{redis, "thing", options}.acquire();
    set.wait_in_sync();
    start_failover();
    wait_for_new_master();
    const auto end = held.safe_until() + 2s;
    EXPECT_TRUE(eventually(30s, [&] { return held.safe_until() > end; }));
    EXPECT_GT(set.master().raw().calls("wait"), 0);
    EXPECT_EQ(held.release(), release_result::released);
}

INSTANTIATE_TEST_SUITE_P(OfAMaster, SentinelFailover,
                         ::testing::Values(failover_cause{"Killed", [](auto&, auto& master) { master.sigkill(); }},
                                           failover_cause{"Frozen", [](auto&, auto& master) { master.freeze(); }},
                                           failover_cause{"Replaced", [](auto& set, auto&) { set.fail_over(); }, true}),
                         [](const auto& test_case) { return test_case.param.name; });

}  // namespace
}  // namespace tranca::testing
