// Tests every result of a release, and that no lock is released twice.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Release : public contract {};
INSTANTIATE_FOR_ALL(Release);

TEST_P(Release, ReturnsReleasedExactlyOnce) {
    auto held = make().acquire();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(held);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(held.release(), release_result::not_held);
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Release, SendsExactlyOneCommandPerKey) {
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
    const auto result = subject.detects_other_owners() ? release_result::taken : release_result::expired;
    EXPECT_EQ(held.release(), result);
    EXPECT_EQ(held.release(), release_result::not_held);
    EXPECT_TRUE(is_foreign());
    EXPECT_EQ(events.count(subject.detects_other_owners() ? event::kind::release_taken : event::kind::release_expired),
              1);
    EXPECT_EQ(events.size(), 1u) << events.text();
}

TEST_P(Release, ReturnsTakenIfTheKeyHasAnotherType) {
    auto held = make().acquire();
    set_wrong_type();
    EXPECT_EQ(held.release(), release_result::taken);
    EXPECT_TRUE(has_wrong_type());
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

TEST_P(Release, SelectsTheDatabaseAfterEveryReconnect) {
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

// The test runs in a child process, so that a deadlock fails it instead of hanging the suite.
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
            throw std::runtime_error{"thrown by the handler"};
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
INSTANTIATE_FOR_SAMPLE(ReleaseOnAFrozenServer);

TEST_P(ReleaseOnAFrozenServer, ReturnsUnknownAndCanBeRetried) {
    const auto impatient = connect(short_timeouts, events.options());
    auto held = make_on(impatient, {.ttl = 30s}).acquire();
    {
        const auto freeze = inject(frozen);
        const stopwatch since_start;
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_FALSE(held);
        EXPECT_LT(since_start.elapsed(), 2s);
    }
    EXPECT_EQ(events.count(event::kind::release_unknown), 1) << events.text();
    // The first release runs when the server resumes, so the retry finds the key already deleted.
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_TRUE(make().try_acquire());
}

// A container typically has 10 s to shut down, which would not be enough if each release waited for its 1 s timeout.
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
    // The releases that were sent without waiting run when the server resumes.
    EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }));
}

// A background release takes effect before the same client's next try_acquire(), even if it has to be resent.
class TryAfterOwnRelease : public contract_with_proxies {
protected:
    void SetUp() override { warm_up(primitive, patient); }

    static void release_in_background(guard held) { const async::guard released{std::move(held)}; }

    const clients patient = connect_through_proxies("?command_timeout=30s");
    const acquirable primitive = make_on(patient, {.ttl = 60s});
};
INSTANTIATE_FOR_ALL_WHERE(subject.is_sample || subject.title == "fair_mutex" || subject.title == "shared_mutex",
                          TryAfterOwnRelease);

TEST_P(TryAfterOwnRelease, Succeeds) {
    for (int i = 0; i < 50; ++i) {
        auto held = primitive.try_acquire();
        ASSERT_TRUE(held) << i;
        release_in_background(std::move(held));
    }
}

// The attempt is pipelined behind the release, so it runs before the release is resent with the script's source.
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
    const auto about_lock = matching_regex(subject.key_of(name) + "( |$)");
    EXPECT_TRUE(eventually_on_majority([&](tcp_proxy& proxy) { return proxy.commands(about_lock) >= 2; }));
    for (auto& proxy : proxies)
        proxy.forward_held();
    EXPECT_EQ(next.get().release(), release_result::released);
}

// By the time the server recovers, the release is in a long backoff.
TEST_P(TryAfterOwnRelease, SucceedsWhileTheReleaseIsBackingOff) {
    auto held = primitive.acquire();
    drain(patient);
    {
        const auto write_failure = inject(disk_error);
        for (auto& proxy : proxies)
            proxy.forget_commands();
        release_in_background(std::move(held));
        const auto retries = 12 * static_cast<std::size_t>(subject.key_count);
        ASSERT_TRUE(eventually_on_majority([&](tcp_proxy& proxy) { return proxy.commands("EVALSHA") >= retries; }));
    }
    EXPECT_TRUE(primitive.try_acquire());
}

class ReleaseInBackground : public contract {};
INSTANTIATE_FOR_ALL(ReleaseInBackground);

TEST_P(ReleaseInBackground, DoesNotBlockAndPrecedesTheNextAttempt) {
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
        on_each_server([](redis_server& server) {
            server.checked_command({"ACL", "SETUSER", "default", "resetkeys"});
        });
        EXPECT_EQ(release(), release_result::unknown);
        drain(redis);
        on_each_server([](redis_server& server) { server.checked_command({"ACL", "SETUSER", "default", "allkeys"}); });
    }

    guard held = make().acquire();
};
INSTANTIATE_FOR_SAMPLE(RetriedRelease);

TEST_P(RetriedRelease, KeepsTheLockIfTheFirstCallWasReleaseAfter) {
    fail_once([&] { return held.release_after(1h); });
    fail_once([&] { return held.release_after(1s); });
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_GT(milliseconds{milliseconds_left()}, 59min);
}

TEST_P(RetriedRelease, FreesTheLockIfTheFirstCallWasRelease) {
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
