// Every result of a release. No lock is released twice.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class Release : public contract {};
OVER_ALL_PRIMITIVES(Release);

TEST_P(Release, ReturnsReleasedExactlyOnce) {
    auto held = make().acquire();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(held);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(held.release(), release_result::not_held);
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Release, IsOneCommandForEachKeyAndNothingAfterwards) {
    const auto primitive = make();
    warm_up(primitive);
    {
        auto held = primitive.acquire();
        record_commands();
        held.release();
        EXPECT_EQ(std::ssize(commands_sent()), keys_on_server());
        held.release();
    }
    EXPECT_THAT(commands_sent(), IsEmpty());
}

TEST_P(Release, ReturnsExpiredIfTheKeyIsGone) {
    auto held = make().acquire();
    flush();
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_EQ(events.count(event::kind::release_expired), 1);
    EXPECT_EQ(events.size(), 1u) << events.text();
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Release, KeepsTheLockOfAnotherOwner) {
    auto held = make().acquire();
    occupy();
    const auto result = subject.recognizes_others() ? release_result::taken : release_result::expired;
    EXPECT_EQ(held.release(), result);
    EXPECT_EQ(held.release(), release_result::not_held);
    EXPECT_TRUE(is_foreign());
    EXPECT_EQ(events.count(subject.recognizes_others() ? event::kind::release_taken : event::kind::release_expired), 1);
    EXPECT_EQ(events.size(), 1u) << events.text();
}

TEST_P(Release, ReturnsTakenIfTheKeyHasAnotherType) {
    auto held = make().acquire();
    give_key_another_type();
    EXPECT_EQ(held.release(), release_result::taken);
    EXPECT_TRUE(key_has_another_type());
    EXPECT_EQ(events.count(event::kind::release_taken), 1);
}

TEST_P(Release, SurvivesConnectionsThatTheServerClosed) {
    for (int i = 0; i < 5; ++i) {
        auto held = make().acquire();
        kill_all_connections();
        EXPECT_TRUE(held.extend());
        kill_all_connections();
        EXPECT_EQ(held.release(), release_result::released);
        kill_all_connections();
    }
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Release, FindsItsDatabaseAgainAfterEveryReconnect) {
    const auto elsewhere = connect("/5");
    auto held = make_on(elsewhere).acquire();
    kill_all_connections();
    EXPECT_TRUE(held.extend());
    kill_all_connections();
    EXPECT_TRUE(rival_on(elsewhere).try_acquire().empty());
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(keys_left(), IsEmpty());
}

// A deadlock would hang this process: it is a child that tries.
TEST_P(Release, EventHandlerMayUseTheGuard) {
    child_process child{[&] {
        guard held;
        std::atomic<int> calls{0};
        client_options options;
        options.on_event = [&](const event& happening) {
            if (!is_failure(happening.type)) return;
            if (++calls > 1) return;
            EXPECT_FALSE(held.extend());
            EXPECT_EQ(held.release(), release_result::not_held);
            held.abandon();
            throw std::runtime_error{"of the handler"};
        };
        const auto own = connect("", options);
        held = make_on(own).acquire();
        flush();
        EXPECT_EQ(held.release(), release_result::expired);
        EXPECT_EQ(calls, 1);
    }};
    EXPECT_EQ(child.wait(10s), exited(0));
}

class ReleaseOnAFrozenServer : public contract {};
OVER_SAMPLE(ReleaseOnAFrozenServer);

TEST_P(ReleaseOnAFrozenServer, IsUnknownAndCanBeRepeated) {
    const auto hasty = connect(short_timeouts, events.options());
    auto held = make_on(hasty, {.ttl = 30s}).acquire();
    {
        const auto freeze = inject(frozen);
        const stopwatch since_start;
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_FALSE(held);
        EXPECT_LT(since_start.elapsed(), 2s);
    }
    EXPECT_EQ(events.count(event::kind::release_unknown), 1) << events.text();
    // The first release runs when the server goes on, so the second finds nothing left.
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_TRUE(make().try_acquire());
}

// A container that is asked to stop has 10 s. Each release alone would wait for a second.
TEST_P(ReleaseOnAFrozenServer, WaitsOnlyOnceForManyGuards) {
    std::vector<guard> guards;
    std::deque<lockable> lockables;
    for (int i = 0; i < 30; ++i) {
        guards.push_back(make({.name = "guard " + std::to_string(i), .ttl = 60s}).acquire());
        lockables.emplace_back(make({.name = "lockable " + std::to_string(i), .ttl = 60s})).lock();
    }
    {
        const auto freeze = inject(frozen);
        const stopwatch since_start;
        guards.clear();
        for (auto& locked : lockables)
            locked.unlock();
        EXPECT_LT(since_start.elapsed(), 8s);
    }
    // What was sent without waiting arrives when the server goes on.
    EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }));
}

// A release in the background comes before the same client's next try, also if it has to be sent again.
class TryAfterOwnRelease : public contract_with_proxies {
protected:
    void SetUp() override { warm_up(primitive, patient); }

    static void release_in_background(guard held) { const async::guard released{std::move(held)}; }

    const clients patient = connect_through_proxies("?command_timeout=30s");
    const acquirable primitive = make_on(patient, {.ttl = 60s});
};
OVER_PRIMITIVES_WHERE(subject.is_sample || subject.title == "fair_mutex" || subject.title == "shared_mutex",
                      TryAfterOwnRelease);

TEST_P(TryAfterOwnRelease, Succeeds) {
    for (int i = 0; i < 50; ++i) {
        auto held = primitive.try_acquire();
        ASSERT_TRUE(held) << i;
        release_in_background(std::move(held));
    }
}

// The try is written behind the release, and executed before the release is sent again with its script.
TEST_P(TryAfterOwnRelease, SucceedsDespiteNoscript) {
    auto held = primitive.acquire();
    drain(patient);
    on_each_server(flush_scripts);
    for (auto& proxy : proxies) {
        proxy.forget_commands();
        proxy.hold_reply("EVALSHA");
    }
    release_in_background(std::move(held));
    auto next = std::async(std::launch::async, [&] { return primitive.try_acquire(); });
    const auto about_lock = text_like(subject.key_of(name) + "( |$)");
    EXPECT_TRUE(eventually_on_majority([&](tcp_proxy& proxy) { return proxy.commands(about_lock) >= 2; }));
    for (auto& proxy : proxies)
        proxy.let_go();
    EXPECT_EQ(next.get().release(), release_result::released);
}

// The pauses between the repeats of the release have grown by the time that the server recovers.
TEST_P(TryAfterOwnRelease, SucceedsWhileTheReleaseAwaitsItsRepeat) {
    auto held = primitive.acquire();
    drain(patient);
    {
        const auto refuses_writes = inject(disk_error);
        for (auto& proxy : proxies)
            proxy.forget_commands();
        release_in_background(std::move(held));
        const auto repeats = 12 * static_cast<std::size_t>(subject.key_count);
        ASSERT_TRUE(eventually_on_majority([&](tcp_proxy& proxy) { return proxy.commands("EVALSHA") >= repeats; }));
    }
    EXPECT_TRUE(primitive.try_acquire());
}

class ReleaseInBackground : public contract {};
OVER_ALL_PRIMITIVES(ReleaseInBackground);

TEST_P(ReleaseInBackground, ReturnsWithoutAReplyAndGoesBeforeTheNextTry) {
    const auto patient = connect("?command_timeout=60s");
    auto held = make_on(patient, {.ttl = 120s}).acquire();
    {
        const auto freeze = inject(frozen);
        const auto begun = clock::now();
        held.release_in_background();
        EXPECT_LT(clock::now() - begun, 30s);
        EXPECT_TRUE(held.is_released());
    }
    EXPECT_FALSE(rival_on(patient).try_acquire().empty());
}

class RetriedRelease : public contract {
protected:
    // Makes a release fail with an error after which the transport does not retry it in the background.
    void fail_once(const std::function<release_result()>& release) {
        drain(redis);
        on_each_server([](redis_server& server) { server.must({"ACL", "SETUSER", "default", "resetkeys"}); });
        EXPECT_EQ(release(), release_result::unknown);
        drain(redis);
        on_each_server([](redis_server& server) { server.must({"ACL", "SETUSER", "default", "allkeys"}); });
    }

    guard held = make().acquire();
};
OVER_SAMPLE(RetriedRelease);

TEST_P(RetriedRelease, KeepsTheLockTakenIfTheFirstCallAskedForThat) {
    fail_once([&] { return held.release_after(1h); });
    fail_once([&] { return held.release_after(1s); });
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_GT(milliseconds{milliseconds_left()}, 59min);
}

TEST_P(RetriedRelease, FreesTheLockIfTheFirstCallAskedForThat) {
    fail_once([&] { return held.release(); });
    EXPECT_EQ(held.release_after(1h), release_result::released);
    EXPECT_EQ(holders(), 0);
}

TEST_P(RetriedRelease, WorksForAnAsynchronousGuard) {
    fail_once([&] { return held.release(); });
    const auto result = std::make_shared<std::promise<release_result>>();
    auto future = result->get_future();
    async::guard{std::move(held)}.release([](const auto& work) { work(); },
                                          [result](release_result outcome) { result->set_value(outcome); });
    EXPECT_EQ(future.get(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
