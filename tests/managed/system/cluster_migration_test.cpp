// Tests hash slot migration while locks in that slot are held, waited for, renewed and released.
#include <tranca/managed/detail/protocol/scripts.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>

#include "managed/support/cluster_client.hpp"
#include "managed/support/contenders.hpp"

namespace tranca::testing {
namespace {

class ClusterMigration : public slot_fixture {
protected:
    ClusterMigration() : slot_fixture{5} {}

    /// Migrates the slot, pausing in each intermediate state so that the clients encounter it.
    void move_slowly() {
        auto& source = owner_of(name);
        auto& target = master_other_than(source);
        const auto wait_for_redirects = [&] {
            const auto redirect_count = [&] { return set.error_count("ASK") + set.error_count("TRYAGAIN"); };
            const auto before = redirect_count();
            static_cast<void>(eventually(150ms, [&] { return redirect_count() > before + 8; }));
        };
        set.begin_move(slot, source, target);
        wait_for_redirects();
        set.move_keys(slot, source, target, "lock:" + name);
        wait_for_redirects();
        set.move_keys(slot, source, target);
        wait_for_redirects();
        set.end_move(slot, source, target);
    }

    const client redis{url};
    const client other{url};
};

TEST_F(ClusterMigration, HoldersSurvive) {
    auto held = mutex{redis, name, {LEASE_FIELDS(renewed_often)}}.acquire();
    const semaphore permits{redis, name, 1, {LEASE_FIELDS(renewed_often)}};
    auto permit = permits.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to);
    EXPECT_TRUE(is_renewed(held) && is_renewed(permit));  // through ASK redirects
    EXPECT_EQ(set.error_count("MOVED"), 0);
    set.end_move(slot, *from, *to);
    EXPECT_TRUE(is_renewed(held) && is_renewed(permit));
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(permit.release(), release_result::released);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(to->raw().exists("lock:" + name), 0);
}

TEST_F(ClusterMigration, WaitForReplicasFollowsAsk) {
    const mutex lock{redis, name, {.fencing = fencing::off, .replicas = {.count = 1, .within = 3s}}};
    lock.acquire().release();
    set.begin_move(slot, *from, *to);
    auto held = lock.try_acquire();
    EXPECT_EQ(held.replicas(), 1);
    EXPECT_TRUE(held.extend(1min));
    EXPECT_EQ(to->raw().calls("wait"), 2);
}

TEST_F(ClusterMigration, ReplicasOfBothNodesAcknowledgeASplitMultiMutex) {
    auto held = multi_mutex{redis, {name + "a", name + "b"}, {.replicas = {.count = 1, .within = 3s}}}.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to, "lock:" + name + "b");
    EXPECT_TRUE(held.extend(1min));
    EXPECT_EQ(to->raw().calls("wait"), 1);
}

TEST_F(ClusterMigration, RenewalsAreAcknowledgedWhereTheKeyIs) {
    constexpr replicas wanted{.count = 1, .within = 3s, .renewals = true};
    const auto split =
        multi_mutex{redis, {name + "a", name + "b"}, {LEASE_FIELDS(renewed_often), .replicas = wanted}}.acquire();
    const auto permit = semaphore{redis, name, 1, {LEASE_FIELDS(renewed_often), .replicas = wanted}}.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to, "lock:" + name + "b");
    EXPECT_TRUE(is_renewed(split) && is_renewed(permit));
    set.move_keys(slot, *from, *to);
    EXPECT_TRUE(is_renewed(split) && is_renewed(permit));
    EXPECT_GT(to->raw().calls("wait"), 0);
    set.end_move(slot, *from, *to);
    EXPECT_TRUE(is_renewed(split) && is_renewed(permit));
}

// The old node aborts a script that uses a key after deleting it. That must not cost a holder its lock.
TEST_F(ClusterMigration, OldNodeKeepsALockThatIsExtended) {
    const lease_options lease{.ttl = 60s};
    const std::vector<acquirable> locks{mutex{redis, name, {LEASE_FIELDS(lease)}},
                                        semaphore{redis, name + "permits", 1, {LEASE_FIELDS(lease)}},
                                        shared_mutex{redis, name + "sides", {LEASE_FIELDS(lease)}}};
    std::vector<guard> held;
    for (const auto& lock : locks)
        held.push_back(lock.acquire());
    set.begin_move(slot, *from, *to);
    for (auto& holder : held) {
        EXPECT_TRUE(holder.extend());
        holder.release_after(30s);
    }
    set.move_keys(slot, *from, *to);
    set.end_move(slot, *from, *to);
    for (const auto& lock : locks)
        EXPECT_TRUE(lock.try_acquire().empty()) << lock.main_key().bytes();
}

TEST_F(ClusterMigration, WaiterAtTheOldNodeSurvives) {
    auto held = mutex{redis, name, {.ttl = 60s}}.acquire();
    guard next;
    std::jthread waiter{[&] { next = mutex{other, name, {.ttl = 60s}}.try_acquire_for(60s); }};
    ASSERT_TRUE(eventually(10s, [&] { return has_a_waiter(*from); }));
    set.move_slot(slot, set.index_of(*to));
    EXPECT_TRUE(eventually(10s, [&] { return has_a_waiter(*to); }));  // the waiter retries within 3 s
    EXPECT_FALSE(next);
    EXPECT_EQ(held.release(), release_result::released);
    waiter.join();
    ASSERT_TRUE(next);
    EXPECT_GT(next.fence(), held.fence());
}

// The new node rejects the waiter's script with TRYAGAIN, because the queue's keys do not exist on either node yet.
TEST_F(ClusterMigration, WaiterCanBeCanceledMidway) {
    auto held = mutex{redis, name, {.ttl = 60s}}.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to);
    std::stop_source stop;
    std::optional<error> failure;
    std::jthread waiter{[&] {
        failure = thrown_by([&] { EXPECT_TRUE(mutex(other, name).try_acquire_for(60s, stop.get_token()).empty()); });
    }};
    EXPECT_TRUE(eventually(10s, [&] { return set.error_count("TRYAGAIN") > 0; }));
    EXPECT_EQ(set.error_count("MOVED"), 0);
    const stopwatch since_request;
    stop.request_stop();
    waiter.join();
    EXPECT_LT(since_request.elapsed(), 1s);
    EXPECT_TRUE(!failure || failure->in_doubt());  // the cleanup release cannot run during the migration
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(mutex(other, name).try_acquire_for(10s));
}

// No script can run while the keys of a lock are split between two nodes, and the client must back off meanwhile.
TEST_F(ClusterMigration, ReleaseIsUnknownMidwayAndSucceedsAfterwards) {
    const client short_timeout_client{set.url() + short_timeouts};
    auto held = mutex{short_timeout_client, name, {.ttl = 60s}}.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to, "lock:" + name);
    const auto before = set.error_count("TRYAGAIN");
    const stopwatch since;
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_GE(since.elapsed(), 250ms);
    EXPECT_LT(since.elapsed(), 2s);
    EXPECT_LE(set.error_count("TRYAGAIN") - before, since.elapsed_ms().count() / 10 + 1);
    set.move_keys(slot, *from, *to);
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(mutex(redis, name).try_acquire());
}

class RepeatedMigration : public ClusterMigration, public ::testing::WithParamInterface<std::string> {};
INSTANTIATE_TEST_SUITE_P(, RepeatedMigration, ::testing::Values("mutex", "unfenced", "semaphore"),
                         [](const auto& test_case) { return test_case.param; });

TEST_P(RepeatedMigration, PreservesMutualExclusion) {
    const std::map<std::string, contenders::acquire_function> primitives{
        {"mutex", [&](const client& own) { return mutex(own, name).try_acquire_for(60s); }},
        {"unfenced",
         [&](const client& own) { return mutex(own, name, {.fencing = fencing::off}).try_acquire_for(60s); }},
        {"semaphore",
         [&](const client& own) { return semaphore(own, name, 1, {.numbered = true}).try_acquire_for(60s); }}};
    contenders all{primitives.at(GetParam()), {url}};
    for (int i = 0; i < 6; ++i) {
        EXPECT_TRUE(all.wait_for_progress());
        move_slowly();
    }
    EXPECT_TRUE(all.wait_for_progress());
    all.finish();
    EXPECT_EQ(all.overlaps(), 0u) << "exclusion is broken";
}

// The old node aborts a script that uses a key after deleting it.
TEST_F(ClusterMigration, FairLockWithAWaiterCanBeReleased) {
    const mutex lock{redis, name, {.fairness = fairness::strict}};
    auto held = lock.acquire();
    const std::jthread waiter{[&](const std::stop_token& stop) { const auto next = lock.try_acquire_for(60s, stop); }};
    ASSERT_TRUE(eventually(10s, [&] { return has_a_waiter(*from); }));
    set.begin_move(slot, *from, *to);
    EXPECT_EQ(held.release(), release_result::released);
    set.move_keys(slot, *from, *to);
    set.end_move(slot, *from, *to);
}

// The release gets MOVED or ASK, and the acquire that is pipelined behind it must not overtake it.
TEST_F(ClusterMigration, TryAcquireSucceedsAfterOwnRedirectedRelease) {
    for (const bool is_moved : {true, false}) {
        const mutex lock{redis, name, {.ttl = 60s}};
        auto held = lock.acquire();
        auto& source = owner_of(name);
        auto& target = master_other_than(source);
        set.begin_move(slot, source, target);
        set.move_keys(slot, source, target);
        if (is_moved) set.end_move(slot, source, target);
        { const async::guard released_in_background{std::move(held)}; }
        guard next;
        const auto failure = thrown_by([&] { next = lock.try_acquire(); });
        // Redis may reject both requests during a migration, but try_acquire() must not report the lock as busy.
        EXPECT_TRUE(next || (failure && failure->reason() == errc::try_again && !is_moved)) << is_moved;
        if (!is_moved) set.end_move(slot, source, target);
    }
}

// The client learns the new node from another request, while the old one has not yet answered the release.
TEST_F(ClusterMigration, TryAcquireWaitsForOwnReleaseOnTheOldNode) {
    const client with_long_timeout{set.url() + "?command_timeout=30s"};
    const mutex lock{with_long_timeout, name, {.ttl = 60s}};
    async::guard held{lock.acquire()};
    set.move_slot(slot, set.index_of(*to));
    auto freeze_fault = frozen(*from);
    held.release();
    EXPECT_TRUE(throughout(500ms, [&] { return to->checked_command({"EXISTS", "lock:" + name}).integer == 1; }));
    auto& servers = state_of(with_long_timeout)->transport().servers();
    servers.on_moved({redirect::kinds::moved, slot, {servers.known(slot).host, to->port()}}, clock::now());
    const auto resumer = call_after(1s, [&] { freeze_fault.end(); });
    EXPECT_TRUE(lock.try_acquire());
}

// The redirect arrives after the waiter has given up.
TEST_F(ClusterMigration, OnlyTheReleaseFollowsARedirectAfterCancellation) {
    const client with_long_timeout{set.url() + "?command_timeout=30s"};
    const semaphore permits{with_long_timeout, name, 1, {.ttl = 60s}};
    permits.acquire().release();
    set.move_slot(slot, set.index_of(*to));
    monitor_reader monitor{*to};
    {
        const fault freeze_fault = frozen(*from);
        std::stop_source stop;
        const auto stopper = call_after(500ms, [&] { stop.request_stop(); });
        EXPECT_TRUE(permits.try_acquire_for(60s, stop.get_token()).empty());
    }
    std::vector<std::string> arguments;
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        for (const auto& command : monitor.take())
            arguments.insert(arguments.end(), command.arguments.begin(), command.arguments.end());
        return std::ranges::count(arguments, scripts::semaphore_release.sha1()) > 0;
    }));
    EXPECT_EQ(std::ranges::count(arguments, scripts::semaphore_acquire.sha1()), 0);
    EXPECT_TRUE(permits.try_acquire());
}

TEST_F(ClusterMigration, PermitIsRenewedWhileOnlyItsOwnKeyHasMoved) {
    const auto permit = semaphore{redis, name, 2, {LEASE_FIELDS(renewed_often), .numbered = true}}.acquire();
    const auto reading = shared_mutex{redis, name, {LEASE_FIELDS(renewed_often)}}.shared().acquire();
    set.begin_move(slot, *from, *to);
    for (const auto& key : {"semaphore:" + name, "lock:" + name})
        from->checked_command({"MIGRATE", "127.0.0.1", std::to_string(to->port()), key, "0", "5000"});
    EXPECT_TRUE(is_renewed(permit) && is_renewed(reading));
    set.move_keys(slot, *from, *to);
    set.end_move(slot, *from, *to);
}

// After the migration, the waiter's ticket still names a channel on the old node.
TEST_F(ClusterMigration, WaiterKeepsItsQueuePosition) {
    const mutex_options fair{.ttl = 60s, .fairness = fairness::strict};
    auto held = mutex{redis, name, fair}.acquire();
    auto next = std::async(std::launch::async, [&] {
        return mutex{other, name, fair}.try_acquire_for(generous_timeout);
    });
    auto old_node = from->raw();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters(old_node) == 1; }));
    set.move_slot(slot, set.index_of(*to));
    held.release();
    EXPECT_TRUE(mutex(redis, name, fair).try_acquire().empty());
    EXPECT_TRUE(next.get());
}

}  // namespace
}  // namespace tranca::testing
