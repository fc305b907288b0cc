// A wait outlasts a temporary server error, and any other error is thrown. Nothing is left behind.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class ServerState : public contract {
protected:
    /// The state ends after a while, on a thread of its own.
    [[nodiscard]] static std::jthread ends_soon(fault& state) {
        return call_after(100ms, [&state] { state.end(); });
    }

    /// A wait outlives the state. A short attempt fails with `reason`, and leaves nothing.
    void passes(fault (*begin)(redis_server&), errc direct_reason) {
        const auto reason = where.reported(direct_reason);
        const auto primitive = make();
        warm_up(primitive);
        auto state = begin(server);
        // It may also be silent for a moment.
        EXPECT_TRUE(eventually(10s, [&] { return fails_with(reason, [&] { return primitive.try_acquire(); }); }));
        EXPECT_TRUE(
            eventually(10s, [&] { return fails_with(reason, [&] { return primitive.try_acquire_for(20ms); }); }));
        {
            const auto ending = ends_soon(state);
            auto held = primitive.try_acquire_for(20s);
            ASSERT_TRUE(held);
            EXPECT_TRUE(held);
            // A server that has just recovered may still be silent for a while.
            EXPECT_TRUE(eventually(5s, [&] { return held.release() == release_result::released; }));
        }
        EXPECT_THAT(keys_left(), IsEmpty());
    }

    /// A holder extends and releases while the state lasts for a moment.
    void holder_outlives(fault (*begin)(redis_server&)) {
        const client patient{url() + "?command_timeout=10s", events.options()};
        auto held = make_on(patient, {.ttl = 60s}).acquire();
        {
            auto state = begin(server);
            const auto ending = ends_soon(state);
            EXPECT_TRUE(held.extend());
        }
        {
            auto state = begin(server);
            const auto ending = ends_soon(state);
            EXPECT_EQ(held.release(), release_result::released);
        }
        EXPECT_THAT(keys_left(), IsEmpty());
        EXPECT_EQ(events.size(), 0u) << events.text();
    }
};

TEST_P(ServerState, WaitSurvivesNoreplicas) { passes(no_replicas, errc::no_replicas); }
TEST_P(ServerState, WaitSurvivesReadonly) { passes(demoted, errc::read_only); }
TEST_P(ServerState, WaitSurvivesBusy) { passes(busy_script, errc::busy_script); }
TEST_P(ServerState, WaitSurvivesLoading) { passes(loading, errc::loading); }
TEST_P(ServerState, WaitSurvivesOom) { passes(out_of_memory, errc::out_of_memory); }
TEST_P(ServerState, WaitSurvivesMisconf) { passes(disk_error, errc::misconf); }
TEST_P(ServerState, WaitSurvivesAnOutage) { passes(unreachable, errc::connect_failed); }

TEST_P(ServerState, WaitWithoutADeadlineSurvivesAnOutage) {
    const auto primitive = make();
    warm_up(primitive);
    auto gone = unreachable(server);
    const auto ending = ends_soon(gone);
    auto held = primitive.acquire();
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(ServerState, HolderSurvivesNoreplicas) { holder_outlives(no_replicas); }
TEST_P(ServerState, HolderSurvivesReadonly) { holder_outlives(demoted); }

TEST_P(ServerState, HolderExtendsAndReleasesDuringOom) {
    auto held = make().acquire();
    const auto full = out_of_memory(server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(holders(), 0);
}

TEST_P(ServerState, ReleaseIsUnknownIfTheErrorLasts) {
    const client hasty{url() + "?command_timeout=150ms", events.options()};
    auto held = make_on(hasty, {.ttl = 60s}).acquire();
    {
        const auto state = no_replicas(server);
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_EQ(holders(), 1);
    }
    EXPECT_EQ(events.count(event::kind::release_unknown), 1);
    // Its short time may not do at once.
    EXPECT_TRUE(eventually(5s, [&] { return held.release() == release_result::released; }));
}

TEST_P(ServerState, FlushedScriptsAreSentAgain) {
    for (int i = 0; i < 3; ++i) {
        flush_scripts(server);
        auto held = make().acquire();
        flush_scripts(server);
        EXPECT_TRUE(held.extend());
        flush_scripts(server);
        EXPECT_EQ(held.release(), release_result::released);
        flush_scripts(server);
        { const auto dropped = make().acquire(); }
        EXPECT_THAT(keys_left(), IsEmpty());
    }
}

TEST_P(ServerState, WaitSurvivesMaxclients) {
    const client newcomer = another_client();
    const auto primitive = make_on(newcomer);
    auto full = too_many_clients(server);
    EXPECT_TRUE(fails_with(errc::max_clients, [&] { return primitive.try_acquire(); }));
    const auto ending = ends_soon(full);
    EXPECT_TRUE(primitive.try_acquire_for(20s));
}

TEST_P(ServerState, ExtendDetectsARestart) {
    const auto primitive = make();
    auto held = primitive.acquire();
    server.restart();
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(primitive.try_acquire());
}

TEST_P(ServerState, RepeatedNoscriptIsAnError) {
    fake_server forgetful{after_handshake(always("-NOSCRIPT No matching script.\r\n"))};
    const client newcomer{forgetful.url()};
    EXPECT_TRUE(fails_with(errc::no_script, [&] { return make_on(newcomer).try_acquire_for(10s); }));
    EXPECT_LE(forgetful.commands("EVAL|EVALSHA|SCRIPT"), 12 * static_cast<std::size_t>(of.key_count));
}

TEST_P(ServerState, ExtendDetectsAnEviction) {
    auto held = make().acquire();
    const auto evicted = evict_keys_with_ttl(server);
    EXPECT_EQ(held.extend(), evicted == 0);  // what has no ttl stays
    EXPECT_EQ(static_cast<bool>(held), evicted == 0);
    EXPECT_EQ(holders(), evicted == 0 ? 1 : 0);
}

OVER_EVERY_MODEL(ServerState);

/// These take a second each.
class SlowServerState : public ServerState {};

TEST_P(SlowServerState, HolderSurvivesBusy) { holder_outlives(busy_script); }
TEST_P(SlowServerState, HolderSurvivesMisconf) { holder_outlives(disk_error); }

TEST_P(SlowServerState, HolderFollowsASwitchover) {
    replica_pair pair;
    const client through{pair.url()};
    const auto primitive = make_on(through, {.ttl = 60s});
    auto held = primitive.acquire();
    pair.wait_in_sync();
    pair.switch_over();  // the old connections lead to a replica now
    EXPECT_TRUE(held.extend());
    // Busy, once it asks the right one, which it may not come to in so short a time.
    EXPECT_TRUE(eventually(5s, [&] {
        return !thrown_by([&] { EXPECT_TRUE(rival_on(through, {.ttl = 60s}).try_acquire_for(200ms).busy()); });
    }));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(primitive.try_acquire());
}

OVER_MODELS_WHERE(of.is_sample, SlowServerState);

SUITE_OVER_EVERY_MODEL(DeathOfTheServer);

TEST_P(DeathOfTheServer, DestructorReturnsInTimeAndReportsOnce) {
    event_log log;
    const client hasty{url() + "?command_timeout=200ms&connect_timeout=200ms", log.options()};
    guard held = make_on(hasty, {.ttl = 60s}).acquire();
    const auto gone = unreachable(server);
    const stopwatch since_start;
    held = {};
    EXPECT_LT(since_start.elapsed(), 2s);
    EXPECT_EQ(log.count(event::kind::release_unknown), 1);
    EXPECT_EQ(log.size(), 1u) << log.text();
}

TEST_P(DeathOfTheServer, IsAnErrorThatNamesTheServer) {
    const client hasty = another_client("?command_timeout=200ms&connect_timeout=200ms");
    const auto gone = unreachable(server);
    const auto failure = error_of([&] { return make_on(hasty).acquire(); });
    EXPECT_EQ(failure.reason(), where.reported(errc::connect_failed));
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_THAT(failure.what(), HasSubstr(std::to_string(where.tcp().port)));
}

SUITE_OVER_MODELS_WHERE(of.has_ttl, DeathWithinTheLease);

TEST_P(DeathWithinTheLease, DestructorWaitsNoLongerThanTheLease) {
    const client patient = another_client("?command_timeout=30s");
    guard held = make_on(patient, {.ttl = 400ms}).acquire();
    const auto freeze = frozen(server);
    const stopwatch since_start;
    held = {};
    EXPECT_LT(since_start.elapsed(), 3s);
}

}  // namespace
}  // namespace tranca::testing
