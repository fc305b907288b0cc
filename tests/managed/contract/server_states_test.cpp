// Tests that a wait survives temporary server errors, that other errors are thrown, and that no keys are left behind.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class ServerState : public contract {
protected:
    [[nodiscard]] bool is_redis_6() { return masters.front().raw.info("redis_version").starts_with("6."); }

    /// Ends the fault from another thread after a short delay.
    [[nodiscard]] static joining_thread end_soon(fault& state) {
        return call_after(30ms, [&state] { state.end(); });
    }

    /// Expects a short attempt to fail with `direct_reason` during the fault, and a long wait to succeed after it.
    void expect_wait_survives(fault (*begin)(redis_server&), errc direct_reason) {
        const auto reason = where.reported(direct_reason);
        const auto primitive = make();
        warm_up(primitive);
        auto state = inject(begin);
        EXPECT_TRUE(fails_with(reason, [&] { return primitive.try_acquire(); }));
        EXPECT_TRUE(fails_with(reason, [&] { return primitive.try_acquire_for(20ms); }));
        {
            const auto ending = end_soon(state);
            auto held = primitive.try_acquire_for(20s);
            ASSERT_TRUE(held);
            EXPECT_EQ(held.release(), release_result::released);
        }
        EXPECT_THAT(keys_left(), IsEmpty());
    }

    /// Expects extend() and release() to succeed despite a brief fault.
    void expect_holder_survives(fault (*begin)(redis_server&)) {
        const auto patient = connect("?command_timeout=10s", events.options());
        auto held = make_on(patient, {.ttl = 60s}).acquire();
        {
            auto state = inject(begin);
            const auto ending = end_soon(state);
            EXPECT_TRUE(held.extend());
        }
        {
            auto state = inject(begin);
            const auto ending = end_soon(state);
            EXPECT_EQ(held.release(), release_result::released);
        }
        EXPECT_THAT(keys_left(), IsEmpty());
        EXPECT_EQ(events.size(), 0u) << events.text();
    }
};

TEST_P(ServerState, WaitSurvivesNoreplicas) {
    if (is_redis_6()) GTEST_SKIP() << "Redis 6.2.6 lets scripts write despite min-replicas-to-write";
    expect_wait_survives(no_replicas, errc::no_replicas);
}
TEST_P(ServerState, WaitSurvivesReadonly) { expect_wait_survives(demoted, errc::read_only); }
TEST_P(ServerState, WaitSurvivesBusy) { expect_wait_survives(busy_script, errc::busy_script); }
TEST_P(ServerState, WaitSurvivesLoading) {
    if (!can_prolong_loading(masters.front().server)) GTEST_SKIP() << "this server cannot be kept loading";
    expect_wait_survives(loading, errc::loading);
}
TEST_P(ServerState, WaitSurvivesOom) { expect_wait_survives(out_of_memory, errc::out_of_memory); }
TEST_P(ServerState, WaitSurvivesMisconf) { expect_wait_survives(disk_error, errc::misconf); }
TEST_P(ServerState, WaitSurvivesAnOutage) { expect_wait_survives(unreachable, errc::connect_failed); }

TEST_P(ServerState, WaitWithoutADeadlineSurvivesAnOutage) {
    const auto primitive = make();
    warm_up(primitive);
    auto gone = inject(unreachable);
    const auto ending = end_soon(gone);
    auto held = primitive.acquire();
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(ServerState, HolderSurvivesNoreplicas) {
    if (is_redis_6()) GTEST_SKIP() << "Redis 6.2.6 lets scripts write despite min-replicas-to-write";
    expect_holder_survives(no_replicas);
}
TEST_P(ServerState, HolderSurvivesReadonly) { expect_holder_survives(demoted); }

TEST_P(ServerState, HolderExtendsAndReleasesDuringOom) {
    auto held = make().acquire();
    const auto full = inject(out_of_memory);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(holders(), 0);
}

TEST_P(ServerState, ReleaseIsUnknownIfTheErrorLasts) {
    const auto impatient = connect(short_timeouts, events.options());
    auto held = make_on(impatient, {.ttl = 60s}).acquire();
    {
        const auto state = inject(disk_error);
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_EQ(holders(), 1);
    }
    EXPECT_EQ(events.count(event::kind::release_unknown), 1);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(ServerState, FlushedScriptsAreSentAgain) {
    for (int i = 0; i < 3; ++i) {
        on_each_server(flush_scripts);
        auto held = make().acquire();
        on_each_server(flush_scripts);
        EXPECT_TRUE(held.extend());
        on_each_server(flush_scripts);
        EXPECT_EQ(held.release(), release_result::released);
        on_each_server(flush_scripts);
        { const auto dropped = make().acquire(); }
        EXPECT_THAT(keys_left(), IsEmpty());
    }
}

TEST_P(ServerState, WaitSurvivesMaxclients) {
    const auto newcomer = connect();
    const auto primitive = make_on(newcomer);
    auto full = inject(too_many_clients);
    EXPECT_TRUE(fails_with(errc::max_clients, [&] { return primitive.try_acquire(); }));
    const auto ending = end_soon(full);
    EXPECT_TRUE(primitive.acquire()) << "the error reply proves that the address is valid";
}

TEST_P(ServerState, ExtendDetectsARestart) {
    const auto primitive = make();
    auto held = primitive.acquire();
    drain(redis);
    on_each_server([](redis_server& server) { server.restart(); });
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(primitive.try_acquire());
}

TEST_P(ServerState, RepeatedNoscriptIsAnError) {
    std::deque<fake_server> scriptless;
    clients newcomers;
    while (newcomers.size() < masters.size())
        newcomers.emplace_back(
            scriptless.emplace_back(after_handshake(always_error("NOSCRIPT No such script."))).url());
    EXPECT_TRUE(fails_with(errc::no_script, [&] { return make_on(newcomers).try_acquire_for(10s); }));
    EXPECT_LE(scriptless.front().commands("EVAL|EVALSHA|SCRIPT"), 24 * static_cast<std::size_t>(subject.key_count));
}

TEST_P(ServerState, ExtendDetectsAnEviction) {
    auto held = make().acquire();
    on_each_server(evict_keys_with_ttl);
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_EQ(holders(), 0);
}

INSTANTIATE_FOR_SAMPLE(ServerState);

/// Each of these tests takes about a second.
class SlowServerState : public ServerState {};

TEST_P(SlowServerState, HolderSurvivesBusy) { expect_holder_survives(busy_script); }
TEST_P(SlowServerState, HolderSurvivesMisconf) { expect_holder_survives(disk_error); }

INSTANTIATE_FOR_ALL_WHERE(subject.is_sample, SlowServerState);

// The masters of a quorum have no replicas.
class Switchover : public contract {};
INSTANTIATE_FOR_ALL_WHERE(subject.is_sample&& subject.master_count == 1, Switchover);

TEST_P(Switchover, HolderFollowsTheNewMaster) {
    replica_pair pair;
    clients through;
    through.emplace_back(pair.url());
    const auto primitive = make_on(through, {.ttl = 60s});
    auto held = primitive.acquire();
    pair.wait_in_sync();
    pair.switch_over();  // Existing connections now lead to a replica.
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(rival_on(through, {.ttl = 60s}).try_acquire().empty());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(primitive.try_acquire());
}

class ServerCrash : public contract {};
INSTANTIATE_FOR_SAMPLE(ServerCrash);

TEST_P(ServerCrash, DestructorReturnsInTimeAndReportsOnce) {
    event_log log;
    const auto impatient = connect(short_timeouts, log.options());
    guard held = make_on(impatient, {.ttl = 60s}).acquire();
    const auto gone = inject(unreachable);
    const stopwatch since_start;
    held = {};
    EXPECT_LT(since_start.elapsed(), 2s);
    EXPECT_EQ(log.count(event::kind::release_unknown), 1);
    EXPECT_EQ(log.size(), 1u) << log.text();
}

TEST_P(ServerCrash, IsAnErrorThatNamesTheServer) {
    const auto impatient = connect(short_timeouts);
    const auto gone = inject(unreachable);
    const auto failure = error_of([&] { return make_on(impatient).acquire(); });
    EXPECT_EQ(failure.reason(), where.reported(errc::connect_failed));
    EXPECT_FALSE(failure.in_doubt());
    const auto is_named = [&](const master& node) {
        return failure.text().find(node.where.tcp().text()) != std::string::npos;
    };
    EXPECT_TRUE(std::ranges::any_of(masters, is_named)) << failure.what();
}

class CrashDuringLease : public contract {};
INSTANTIATE_FOR_SAMPLE(CrashDuringLease);

TEST_P(CrashDuringLease, DestructorWaitsNoLongerThanTheLease) {
    const auto patient = connect("?command_timeout=30s");
    guard held = make_on(patient, {.ttl = 1s}).acquire();
    const auto freeze = inject(frozen);
    const stopwatch since_start;
    held = {};
    EXPECT_LT(since_start.elapsed(), 3s);
}

}  // namespace
}  // namespace tranca::testing
