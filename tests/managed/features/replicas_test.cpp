// Tests grants and renewals that replicas must acknowledge.
#include "support/sleeping_thread.hpp"

namespace tranca::testing {
namespace {

constexpr lease_options long_lease{.ttl = 30s};
constexpr replicas one_replica{.count = 1, .within = 10s};
constexpr replicas one_within_50ms{.count = 1, .within = 50ms};

const std::vector<std::string> replicated_primitives{"mutex",  "unfenced", "fair", "semaphore",
                                                     "writer", "reader",   "multi"};

acquirable make_replicated(const std::string& title, const client& redis, const replicas& wanted) {
    if (title == "mutex") return mutex{redis, "a", {LEASE_FIELDS(long_lease), .replicas = wanted}};
    if (title == "unfenced")
        return mutex{redis, "b", {LEASE_FIELDS(long_lease), .fencing = fencing::off, .replicas = wanted}};
    if (title == "fair")
        return mutex{redis, "c", {LEASE_FIELDS(long_lease), .fairness = fairness::strict, .replicas = wanted}};
    if (title == "semaphore")
        return semaphore{redis, "d", 2, {LEASE_FIELDS(long_lease), .replicas = wanted}}.weighted(2);
    if (title == "writer") return shared_mutex{redis, "e", {LEASE_FIELDS(long_lease), .replicas = wanted}};
    if (title == "reader") return shared_mutex{redis, "f", {LEASE_FIELDS(long_lease), .replicas = wanted}}.shared();
    return multi_mutex{redis, {"g", "h"}, {LEASE_FIELDS(long_lease), .replicas = wanted}};
}

class Replicas : public ::testing::Test {
protected:
    [[nodiscard]] mutex lock_with(const replicas& wanted) const {
        return {redis, "thing", {LEASE_FIELDS(long_lease), .replicas = wanted}};
    }

    static void expect_too_few(const std::function<void()>& body) {
        const auto failure = error_of(body);
        EXPECT_EQ(failure.reason(), errc::too_few_replicas) << failure.what();
        EXPECT_FALSE(failure.in_doubt());
        EXPECT_THAT(failure.what(), HasSubstr("0 of 1"));
    }

    [[nodiscard]] bool is_one_blocked() {
        return eventually(10s, [raw = pair.master().raw()]() mutable { return raw.info("blocked_clients") == "1"; });
    }

    replica_pair pair;
    client redis{pair.url()};
};

TEST_F(Replicas, HaveTheLockWhenAcquireReturns) {
    for (const auto& title : replicated_primitives) {
        SCOPED_TRACE(title);
        const auto lock = make_replicated(title, redis, one_replica);
        const auto held = lock.try_acquire();
        EXPECT_EQ(held.replicas(), 1);
        EXPECT_EQ(pair.replica().raw().exists(lock.main_key().bytes()), 1);
    }
}

TEST_F(Replicas, AreNotAwaitedByDefault) {
    for (const auto& title : replicated_primitives)
        EXPECT_EQ(make_replicated(title, redis, {}).acquire().replicas(), 0) << title;
    EXPECT_EQ(pair.master().raw().calls("wait"), 0);
}

TEST_F(Replicas, TooFewAcknowledgmentsUndoTheGrant) {
    pair.stop_replication();
    ASSERT_TRUE(eventually(10s, [&] { return pair.master().raw().info("connected_slaves") == "0"; }));
    for (const auto& title : replicated_primitives) {
        SCOPED_TRACE(title);
        const auto lock = make_replicated(title, redis, one_within_50ms);
        expect_too_few([&] { static_cast<void>(lock.try_acquire()); });
        expect_too_few([&] { static_cast<void>(lock.try_acquire_for(1s)); });
        EXPECT_TRUE(make_replicated(title, redis, {}).try_acquire()) << "something was left behind";
    }
}

// WAIT may take longer than any other command.
TEST_F(Replicas, AreWaitedForBeyondTheCommandTimeout) {
    const client impatient{pair.url() + short_timeouts};
    const mutex lock{impatient, "thing", {LEASE_FIELDS(long_lease), .replicas = {.count = 1, .within = 20s}}};
    lock.acquire().release();
    pair.wait_in_sync();
    pair.replica().freeze();
    guard held;
    {
        const sleeping_thread waiter{[&] { held = lock.try_acquire(); }};
        EXPECT_TRUE(is_one_blocked());
        EXPECT_FALSE(waiter.done_within(1s));
        pair.replica().resume();
    }
    EXPECT_EQ(held.replicas(), 1);
}

TEST_F(Replicas, MustAlsoAcknowledgeAContendedGrant) {
    const client other{pair.url()};
    const mutex same{other, "thing"};
    for (const bool is_replicated : {true, false}) {
        auto first = same.acquire();
        guard next;
        std::optional<error> failure;
        {
            const std::jthread waiter{[&] {
                failure = thrown_by(
                    [&] { next = lock_with(is_replicated ? one_replica : one_within_50ms).try_acquire_for(30s); });
            }};
            EXPECT_TRUE(
                eventually(10s, [raw = pair.master().raw()]() mutable { return subscribed_waiters(raw) == 1; }));
            if (!is_replicated) pair.stop_replication();
            first.release();
        }
        EXPECT_EQ(next.replicas(), is_replicated ? 1 : 0);
        EXPECT_EQ(failure ? failure->reason() : errc{}, is_replicated ? errc{} : errc::too_few_replicas);
    }
    EXPECT_TRUE(same.try_acquire());
}

TEST_F(Replicas, LostReplyToWaitIsRetried) {
    const auto lock = lock_with(one_replica);
    lock.acquire().release();
    for (const auto wait : {0s, 10s}) {
        pair.proxy().swallow_reply(named("WAIT"));
        const auto held = lock.try_acquire_for(wait);
        EXPECT_EQ(held.replicas(), 1);
    }
    EXPECT_EQ(pair.master().raw().exists("lock:thing"), 0);
}

TEST_F(Replicas, KeepTheLockWhenTheMasterDies) {
    auto held = lock_with(one_replica).acquire();
    pair.fail_over();
    EXPECT_TRUE(eventually(10s, [&] {
        bool is_extended = false;
        return !thrown_by([&] { is_extended = held.extend(); }) && is_extended;
    }));
    EXPECT_TRUE(mutex(redis, "thing").try_acquire().empty());
}

TEST_F(Replicas, InvalidOptionsAreRejected) {
    const std::vector<replicas> invalid{{.count = -1},
                                        {.count = 1'001},
                                        {.count = 1, .within = 0ms},
                                        {.count = 1, .within = -1ms},
                                        {.count = 1, .within = 30s}};
    for (const auto& title : replicated_primitives)
        for (const auto& bad : invalid) {
            EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { make_replicated(title, redis, bad); }))
                << title << bad.count;
        }
}

// WAIT counts only the writes of its own connection.
TEST_F(Replicas, WaitFollowsARenewalOnADedicatedConnection) {
    const auto held = lock_with(one_replica).acquire();
    const auto commands = pair.proxy().commands();
    const auto grant = std::ranges::find_if(commands, named("SET"));
    const auto wait = std::ranges::find_if(commands, named("WAIT"));
    ASSERT_TRUE(grant < wait && wait != commands.end());
    const auto& renewal = *std::prev(wait);
    EXPECT_NE(wait->connection, grant->connection);
    EXPECT_EQ(renewal.connection, wait->connection);
    EXPECT_THAT(renewal.text(), AllOf(HasSubstr("PEXPIRE"), HasSubstr("lock:thing")));
}

TEST_F(Replicas, WaitDoesNotDelayOtherLocks) {
    pair.wait_in_sync();
    pair.replica().freeze();
    const std::jthread waiter{[&] { EXPECT_TRUE(lock_with({.count = 1, .within = 20s}).try_acquire()); }};
    EXPECT_TRUE(is_one_blocked());
    EXPECT_EQ(mutex(redis, "other").try_acquire().release(), release_result::released);
    EXPECT_TRUE(is_one_blocked());
    pair.replica().resume();
}

TEST_F(Replicas, LagIsToleratedUntilTheDeadline) {
    for (const auto& title : replicated_primitives) {
        SCOPED_TRACE(title);
        pair.replica().freeze();
        const auto recovery = call_after(2s, [&] { pair.replica().resume(); });
        const auto held = make_replicated(title, redis, one_within_50ms).try_acquire_for(10s);
        EXPECT_EQ(held.replicas(), 1);
        EXPECT_GT(held.safe_until(), clock::now() + 26s) << "the lease counts from the last retry";
    }
}

TEST_F(Replicas, AreNotWaitedForBeyondTheDeadline) {
    const auto lag = frozen(pair.replica());
    EXPECT_TRUE(takes_between(
        1s, 2s, [&] { expect_too_few([&] { static_cast<void>(lock_with(one_replica).try_acquire_for(1s)); }); }));
}

TEST_F(Replicas, UnacknowledgedGrantGivesOtherWaitersATurn) {
    auto lag = frozen(pair.replica());
    const mutex lock{redis, "thing", {.ttl = 2s, .replicas = one_within_50ms}};
    auto waiter = std::async(std::launch::async, [&] { return lock.acquire(); });
    EXPECT_TRUE(is_one_blocked());
    const client other{pair.url()};
    EXPECT_FALSE(mutex(other, "thing").try_acquire_for(2500ms).empty());
    lag.end();
    EXPECT_EQ(waiter.get().replicas(), 1);
}

TEST_F(Replicas, MustAcknowledgeALongerTtlBeforeTheGuardTrustsIt) {
    for (const auto& title : replicated_primitives) {
        SCOPED_TRACE(title);
        auto held = make_replicated(title, redis, {.count = 1, .within = 1s}).acquire();
        auto lag = frozen(pair.replica());
        expect_too_few([&] { held.extend(1h); });
        EXPECT_LT(held.safe_until(), clock::now() + 30s);
        lag.end();
        EXPECT_TRUE(held.extend(1h));
        EXPECT_GT(held.safe_until(), clock::now() + 50min);
    }
}

TEST_F(Replicas, UnacknowledgedAdoptionRestoresTheOffer) {
    const auto check = [&](const auto& lock) {
        const auto text = lock.acquire().hand_off(1h);
        auto lag = frozen(pair.replica());
        expect_too_few([&] { static_cast<void>(lock.adopt(text)); });
        EXPECT_THAT(lock.inspect().remaining(), AllOf(::testing::Gt(59min), ::testing::Lt(1h - 500ms)));
        lag.end();
        EXPECT_EQ(lock.adopt(text).replicas(), 1);
    };
    constexpr replicas wanted{.count = 1, .within = 1s};
    check(lock_with(wanted));
    check(semaphore{redis, "thing", 3, {.numbered = true, .replicas = wanted}}.weighted(2));
}

TEST_F(Replicas, UnacknowledgedUpgradeKeepsTheReadLock) {
    const shared_mutex lock{redis, "thing", {.replicas = {.count = 1, .within = 1s}}};
    auto held = lock.shared().acquire();
    const auto lag = frozen(pair.replica());
    expect_too_few([&] { static_cast<void>(lock.try_upgrade_for(held, 2s)); });
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(lock.inspect().holders.at(0).mode, lock_mode::shared);
}

TEST_F(Replicas, UpgradeThatAFailoverUndoesIsLostAtTheNextRenewal) {
    const shared_mutex lock{redis, "thing"};
    auto held = lock.shared().acquire();
    pair.wait_in_sync();
    pair.stop_replication();
    ASSERT_EQ(lock.try_upgrade_for(held, 1s), upgrade_result::upgraded);
    pair.fail_over();
    EXPECT_TRUE(eventually(5s, [&] { return !held; }));
}

TEST_F(Replicas, LagLongerThanTheLeaseOnlyDelaysAnUpgrade) {
    const shared_mutex lock{redis, "thing", {.ttl = 2s, .replicas = one_within_50ms}};
    auto held = lock.shared().acquire();
    pair.replica().freeze();
    std::stop_source stop;
    const auto stopper = call_after(1s, [&] { stop.request_stop(); });
    EXPECT_EQ(lock.try_upgrade_for(held, 1h, stop.get_token()), upgrade_result::busy);
    const auto recovery = call_after(3s, [&] { pair.replica().resume(); });
    EXPECT_EQ(lock.try_upgrade_for(held, 1h), upgrade_result::upgraded);
}

TEST_F(Replicas, RedundantUpgradeDuringLagKeepsTheWriteLock) {
    const shared_mutex lock{redis, "thing", {.replicas = one_within_50ms}};
    auto held = lock.acquire();
    const auto lag = frozen(pair.replica());
    EXPECT_EQ(lock.try_upgrade(held), upgrade_result::upgraded);
    EXPECT_EQ(lock.inspect().holders.at(0).mode, lock_mode::exclusive);
}

TEST_F(Replicas, MustHaveEveryNameOfAMultiMutex) {
    const multi_mutex both{redis, {"a", "b"}, {LEASE_FIELDS(long_lease), .replicas = one_replica}};
    both.acquire().release();
    pair.proxy().hold("EVAL");  // Holds back the renewal that precedes WAIT.
    auto attempt = std::async(std::launch::async, [&] { return both.try_acquire(); });
    EXPECT_TRUE(pair.proxy().wait_until_held(generous_timeout));
    pair.master().checked_command({"DEL", "lock:b"});  // Simulates data loss in a failover.
    pair.proxy().forward_held();
    EXPECT_TRUE(fails_with(errc::too_few_replicas, [&] { return attempt.get(); }));
}

TEST_F(Replicas, CompetingAdoptersThatFailLeaveTheOffer) {
    const auto lock = lock_with({.count = 1, .within = 300ms});
    const auto text = lock.acquire().hand_off(1h);
    const auto lag = frozen(pair.replica());
    auto first = std::async(std::launch::async, [&] { return thrown_by([&] { return lock.adopt(text); }); });
    EXPECT_TRUE(is_one_blocked());
    tcp_proxy slow{pair.master().tcp()};
    slow.delay_replies(500ms,
                       matching_regex("permit-queue"));  // The offer is back by the time this adopter has looked.
    const client other{slow.url()};
    EXPECT_TRUE(mutex(other, "thing", {.replicas = one_within_50ms}).adopt(text).empty());
    EXPECT_TRUE(first.get());
    EXPECT_GT(lock.inspect().remaining(), 59min);
}

class ReplicatedRenewals : public Replicas {
protected:
    static constexpr replicas with_renewals{.count = 1, .renewals = true};

    [[nodiscard]] guard acquire(const std::string& name = "thing") const {
        return mutex{redis, name, {.replicas = with_renewals}}.acquire();
    }

    [[nodiscard]] static bool is_renewed_again(const guard& held) {
        const auto end = held.safe_until() + 100ms;
        return eventually(30s, [&] { return held.safe_until() > end || !held; }) && held;
    }
};

TEST_F(ReplicatedRenewals, EndOnAnIsolatedMasterBeforeTheReplicaFreesTheLock) {
    std::vector<guard> guards;
    for (const auto& title : replicated_primitives)
        guards.push_back(make_replicated(title, redis, with_renewals).acquire());
    const auto without_option = mutex{redis, "other", {.ttl = 1s, .replicas = {.count = 1}}}.acquire();
    std::this_thread::sleep_for(12s);
    for (const auto& held : guards)
        EXPECT_GT(held.safe_until(), clock::now() + 20s);
    pair.stop_replication();
    const client promoted{pair.replica().url()};
    const auto rival = make_replicated("mutex", promoted, {}).acquire();
    for (const auto& held : guards)
        EXPECT_FALSE(held);
    EXPECT_TRUE(without_option);
}

TEST_F(ReplicatedRenewals, AThousandLocksSurviveAGapOfThreeSeconds) {
    std::vector<guard> guards(1'000);
    for (std::size_t i = 0; i < guards.size(); ++i)
        guards[i] = acquire(std::to_string(i));
    pair.proxy().forget_commands();
    auto lag = frozen(pair.replica());
    ASSERT_TRUE(is_one_blocked());
    std::this_thread::sleep_for(3s);
    lag.end();
    std::this_thread::sleep_for(7s);
    EXPECT_TRUE(std::ranges::all_of(guards, [](const guard& held) { return static_cast<bool>(held); }));
    EXPECT_LE(pair.proxy().connections_seen(), 3U);
    EXPECT_LT(pair.proxy().commands(named("WAIT")), 100U);
}

TEST_F(ReplicatedRenewals, RepeatOnlyTheWaitAndCountFromTheWrite) {
    const auto held = acquire();
    auto lag = frozen(pair.replica());
    ASSERT_TRUE(is_one_blocked());
    const auto written_by = clock::now();
    pair.proxy().forget_commands();
    std::this_thread::sleep_for(2500ms);
    EXPECT_GE(pair.proxy().commands(named("WAIT")), 1U);
    EXPECT_EQ(pair.proxy().commands(named("EVAL|EVALSHA")), 0U);
    lag.end();
    EXPECT_TRUE(eventually(1s, [&] { return held.safe_until() > written_by + 8s; }));
    EXPECT_LT(held.safe_until(), written_by + 9s);
}

// A destroyed client closes a connection as soon as it is idle, and WAIT succeeds at once on a new one.
TEST_F(ReplicatedRenewals, IgnoreAWaitOnAnotherConnection) {
    std::optional<client> temporary{pair.url()};
    const auto held = mutex{*temporary, "thing", {.replicas = with_renewals}}.acquire();
    temporary.reset();
    ASSERT_TRUE(is_renewed_again(held));
    const auto lag = frozen(pair.replica());
    EXPECT_FALSE(is_renewed_again(held));
}

TEST_F(ReplicatedRenewals, SurviveALostReplyToWait) {
    const auto held = acquire();
    for (const auto how : {ending::reset, ending::keep_open}) {
        pair.proxy().swallow_reply(named("WAIT"), how);
        EXPECT_TRUE(is_renewed_again(held));
        EXPECT_TRUE(pair.proxy().wait_until_swallowed(0ms));
    }
}

TEST_F(ReplicatedRenewals, NeedNoNewConnection) {
    auto held = acquire();
    const auto full = too_many_clients(pair.master());
    pair.proxy().refuse_connections();
    EXPECT_TRUE(is_renewed_again(held));
    EXPECT_TRUE(held.extend());
}

TEST_F(ReplicatedRenewals, KeepTheirConnectionDespiteALongTtl) {
    const client own{pair.url(), {.max_idle_time = 4s}};
    const auto keeps_client_busy = mutex{own, "other", {.ttl = 3s}}.acquire();
    std::vector<guard> guards;
    for (const auto& title : replicated_primitives)
        guards.push_back(make_replicated(title, own, with_renewals).acquire());
    pair.proxy().refuse_connections();
    std::this_thread::sleep_for(long_lease.ttl);
    for (const auto& held : guards)
        EXPECT_TRUE(held);
}

// The address leads to the new master, but established connections stay with the old one.
TEST_F(ReplicatedRenewals, LeaveAFormerMasterWithTheSharedConnection) {
    const auto held = acquire();
    redis_server second;
    pair.isolate_master();
    pair.replica().checked_command({"CONFIG", "SET", "repl-diskless-sync-delay", "0"});
    second.checked_command({"REPLICAOF", "127.0.0.1", std::to_string(pair.replica().port())});
    ASSERT_TRUE(is_one_blocked());
    pair.proxy().swallow_reply(named("EVAL|EVALSHA"));
    EXPECT_TRUE(lock_with({}).inspect().held());  // This replaces the shared connection.
    EXPECT_TRUE(is_renewed_again(held));
}

TEST_F(ReplicatedRenewals, WaitForTheDisk) {
    if (pair.master().checked_command({"COMMAND", "INFO", "WAITAOF"})[0].items.empty())
        GTEST_SKIP() << "the server has no WAITAOF";
    for (auto* const server : {&pair.master(), &pair.replica()})
        server->checked_command({"CONFIG", "SET", "appendonly", "yes"});
    const auto acquire_on_disk = [&](const char* name, std::int64_t count) {
        const replicas wanted{.count = count, .within = 3s, .on_disk = true, .renewals = true};
        return mutex{redis, name, {.replicas = wanted}}.acquire();
    };
    auto on_both_disks = acquire_on_disk("both", 1);
    const auto on_one_disk = acquire_on_disk("one", 0);
    const auto in_memory = acquire();
    EXPECT_TRUE(is_renewed_again(on_both_disks));
    EXPECT_TRUE(on_both_disks.extend());
    pair.replica().checked_command({"CONFIG", "SET", "appendonly", "no"});
    std::this_thread::sleep_for(10s);
    EXPECT_FALSE(on_both_disks);
    EXPECT_TRUE(on_one_disk);
    EXPECT_TRUE(in_memory);
}

TEST_F(ReplicatedRenewals, AreNotDelayedByALockThatNeedsMoreReplicas) {
    redis_server second;
    second.checked_command({"REPLICAOF", "127.0.0.1", std::to_string(pair.master().port())});
    const auto demanding = mutex{redis, "a", {.replicas = {.count = 2, .renewals = true}}}.acquire();
    const auto modest = mutex{redis, "b", {.ttl = 1s, .replicas = with_renewals}}.acquire();
    const auto lag = frozen(second);
    EXPECT_FALSE(is_renewed_again(demanding));
    EXPECT_TRUE(modest);
}

TEST_F(ReplicatedRenewals, NoticeARejectionWhileWaiting) {
    auto held = acquire();
    ASSERT_TRUE(held.extend(1h));
    const auto lag = frozen(pair.replica());
    ASSERT_TRUE(is_one_blocked());
    pair.master().checked_command({"DEL", "lock:thing"});
    EXPECT_TRUE(eventually(4s, [&] { return !held; }));
}

TEST_F(ReplicatedRenewals, UnacknowledgedExtensionLeavesTheDeadline) {
    auto held = acquire();
    const auto end = held.safe_until();
    auto lag = frozen(pair.replica());
    std::this_thread::sleep_for(1s);
    expect_too_few([&] { held.extend(); });
    expect_too_few([&] { held.extend(1h); });
    EXPECT_LT(held.safe_until(), end + 100ms);
    lag.end();
    EXPECT_TRUE(held.extend());
    EXPECT_THAT(held.safe_until(), AllOf(::testing::Gt(end + 1s), ::testing::Lt(end + 1min)));
}

TEST_F(ReplicatedRenewals, DoNotApplyToDowngradesAndTransfers) {
    const shared_mutex lock{redis, "sides", {.replicas = with_renewals}};
    auto writer = lock.acquire();
    auto held = acquire();
    const auto lag = frozen(pair.replica());
    pair.proxy().forget_commands();
    EXPECT_TRUE(lock.downgrade(writer));
    EXPECT_EQ(writer.release_after(1min), release_result::released);
    EXPECT_FALSE(held.hand_off(1min).empty());
    EXPECT_EQ(pair.proxy().commands(named("WAIT")), 0U);
}

TEST_F(ReplicatedRenewals, DoNotQueueLocallyBehindAHolderWithoutThem) {
    auto held = mutex{redis, "thing", {.replicas = {.count = 1}}}.acquire();
    auto waiter = std::async(std::launch::async, [&] { return acquire(); });
    EXPECT_TRUE(eventually(5s, [raw = pair.master().raw()]() mutable { return subscribed_waiters(raw) == 1; }));
    held.release();
    EXPECT_TRUE(waiter.get());
}

}  // namespace
}  // namespace tranca::testing
