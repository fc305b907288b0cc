// Every result of a release. No lock is released twice.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

SUITE_OVER_EVERY_MODEL(Release);

TEST_P(Release, ReturnsReleasedExactlyOnce) {
    auto held = make().acquire();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(held);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Release, IsOneCommandForEachKeyAndNothingAfterwards) {
    const auto primitive = make();
    warm_up(primitive);
    monitor_reader monitor{server};
    {
        auto held = primitive.acquire();
        monitor.take();
        held.release();
        EXPECT_EQ(std::ssize(monitor.take_names()), keys_on_server());
        held.release();
    }
    EXPECT_THAT(monitor.take_names(), IsEmpty());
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
    const auto result = of.recognises_others() ? release_result::taken : release_result::expired;
    EXPECT_EQ(held.release(), result);
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(is_foreign());
    EXPECT_EQ(events.count(of.recognises_others() ? event::kind::release_taken : event::kind::release_expired), 1);
    EXPECT_EQ(events.size(), 1u) << events.text();
}

TEST_P(Release, ReturnsTakenIfTheKeyHasAnotherType) {
    auto held = make().acquire();
    make_wrong_type(server, of.key_of(name));
    EXPECT_EQ(held.release(), release_result::taken);
    EXPECT_EQ(raw.must({"LLEN", of.key_of(name)}), 1);
    EXPECT_EQ(events.count(event::kind::release_taken), 1);
}

TEST_P(Release, ByAFrozenServerIsUnknownAndCanBeRepeated) {
    event_log log;
    const client hasty{url() + "?command_timeout=150ms&connect_timeout=150ms", log.options()};
    auto held = make_on(hasty, {.ttl = 30s}).acquire();
    const stopwatch since_start;
    {
        const auto freeze = frozen(server);
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_FALSE(held);
        EXPECT_LT(since_start.elapsed(), 1s);
    }
    EXPECT_EQ(log.count(event::kind::release_unknown), 1) << log.text();
    // What was sent first runs when the server goes on, so that the second finds nothing left: once a reply comes in
    // so short a time.
    EXPECT_TRUE(eventually(5s, [&] { return held.release() == release_result::released; }));
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_TRUE(make().try_acquire());
}

TEST_P(Release, SurvivesConnectionsThatTheServerClosed) {
    for (int i = 0; i < 5; ++i) {
        auto held = make().acquire();
        kill_connections(server);
        EXPECT_TRUE(held.extend());
        kill_connections(server);
        EXPECT_EQ(held.release(), release_result::released);
        kill_connections(server);
    }
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Release, FindsItsDatabaseAgainAfterEveryReconnect) {
    const client elsewhere{url() + "/5"};
    auto held = make_on(elsewhere).acquire();
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    kill_connections(server);
    EXPECT_TRUE(rival_on(elsewhere).try_acquire().busy());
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
        options.on_event = [&](const event&) {
            if (++calls > 1) return;
            EXPECT_FALSE(held.extend());
            EXPECT_EQ(held.release(), release_result::expired);
            held.abandon();
            throw std::runtime_error{"of the sink"};
        };
        const client own{url(), options};
        held = make_on(own).acquire();
        flush();
        EXPECT_EQ(held.release(), release_result::expired);
        EXPECT_EQ(calls, 1);
    }};
    EXPECT_EQ(child.wait(10s), exited(0));
}

}  // namespace
}  // namespace tranca::testing
