// Moving and releasing a guard. primitives_test.cpp covers the guards of each primitive.
#include "library/fixtures/primitive_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<guard> && !std::is_copy_assignable_v<guard>);
static_assert(std::is_nothrow_move_constructible_v<guard> && std::is_nothrow_move_assignable_v<guard>);
static_assert(!std::is_constructible_v<bool, guard>, "a temporary guard would release before the body of an if");

using Guard = Primitive<px_lock>;

TEST_F(Guard, MovesItsLockAndReleasesTheOneItReplaces) {
    auto first = lock.acquire();
    auto second = std::move(first);
    EXPECT_EQ(first.release(), release_result::not_held);
    EXPECT_FALSE(is_free());
    second = make_on(redis, {}, "other").acquire();
    EXPECT_TRUE(is_free());
    EXPECT_EQ(second.release(), release_result::released);
}

TEST_F(Guard, KeepsItsLockIfItIsMovedToItself) {
    auto held = lock.acquire();
    auto& same = held;
    held = std::move(same);
    EXPECT_TRUE(held.extend());
}

TEST_F(Guard, IsSafeForeverWithoutATtlAndNeverOnceAbandoned) {
    auto held = naive_lock{redis, "thing"}.acquire();
    EXPECT_EQ(held.safe_until(), clock::time_point::max());
    held.abandon();
    EXPECT_LT(held.safe_until(), clock::now());
}

// The first attempt saves a round trip if it arrives after the release. Here it does not, so a second one is needed.
TEST_F(Guard, WakesAWaiterWhenItSendsAReleaseOrCommitAndAgainAtTheReply) {
    for (const bool commits : {false, true}) {
        auto held = lock.acquire();
        auto waiter = in_background([&] { return make_on(proxied, {.poll = 1h}).try_acquire_for(1min); });
        std::this_thread::sleep_for(500ms);
        proxy.forget_commands();
        proxy.hold("EVAL");
        const auto releaser = in_background([&] {
            if (commits) held.commit({{"INCR", "done"}});
            else held.release();
        });
        EXPECT_TRUE(eventually(1s, [&] { return proxy.commands("SET") > 0; })) << commits;
        std::this_thread::sleep_for(500ms);
        proxy.forward_held();
        EXPECT_EQ(waiter.wait_for(1s), std::future_status::ready) << commits;
    }
}

TEST_F(Guard, DoesNotTrustAReplyThatItsScriptCannotGive) {
    auto held = lock.acquire();
    const fake_server odd{always(":2\r\n")};
    proxy.redirect(odd.where());
    proxy.reset_connections();
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return held.extend(); }));
    EXPECT_TRUE(error_of([&] { return held.commit({{"INCR", "a"}}); }).in_doubt());
    EXPECT_FALSE(held);
}

// A proxy that has lost the real reply may answer with any text, even one that sounds permanent.
TEST_F(Guard, LeavesACommitInDoubtAfterAnErrorWithoutAKnownCode) {
    auto held = lock.acquire();
    const fake_server odd{always_error("ERR unsupported reply")};
    proxy.redirect(odd.where());
    proxy.reset_connections();
    std::this_thread::sleep_for(200ms);  // An idle context is checked before it is used.
    const auto failure = error_of([&] { return held.commit({{"INCR", "a"}}); });
    EXPECT_EQ(failure.reason(), errc::server);
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_FALSE(held);
}

TEST_F(Guard, DoesNotTrustACommitWithTooFewOrTooManyReplies) {
    for (const std::string replies : {"*0\r\n", "*1\r\n:1\r\n", "*3\r\n:1\r\n:1\r\n-ERR oops\r\n"}) {
        const fake_server odd{[&](const seen_command& command) {
            if (command.text().ends_with("INCR b")) return fake_reply{"*2\r\n" + replies + ":1\r\n"};
            return fake_reply{command.arguments[0] == "SET" ? "+OK\r\n" : ":1\r\n"};
        }};
        auto held = make_on(connection{odd.url()}).acquire();
        const auto failure = error_of([&] { return held.commit({{"INCR", "a"}, {"INCR", "b"}}); });
        EXPECT_EQ(failure.reason(), errc::protocol);
        EXPECT_THAT(failure.what(), HasSubstr("one reply per command"));
        EXPECT_TRUE(failure.in_doubt());
    }
}

TEST_F(Guard, ReportsAReleaseAfterItsLeaseEnded) {
    auto held = make_on(redis, {.margin = 9'500ms}).acquire();
    std::this_thread::sleep_for(500ms);
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(is_free());
}

TEST_F(Guard, DetachesNoTokenIfItIsFalse) {
    auto held = make_on(redis, {.margin = 9'500ms}).acquire();
    std::this_thread::sleep_for(500ms);
    EXPECT_EQ(held.detach(), "");
    held = {};
    EXPECT_TRUE(is_free()) << "the guard still releases its lock";
}

TEST_F(Guard, ReportsAReleaseWhoseReplyWasLostAsUnknown) {
    auto held = lock.acquire();
    proxy.swallow_reply("EVAL");
    EXPECT_EQ(held.release(), release_result::unknown);
}

TEST_F(Guard, ReportsAnExpiredLeaseDespiteALostReply) {
    auto held = make_on(proxied, {500ms}).acquire();
    const auto next = rival.acquire();
    proxy.swallow_reply("EVAL");
    EXPECT_EQ(held.release(), release_result::taken);
}

TEST_F(Guard, ReportsALostLockDespiteAClosedConnection) {
    auto held = lock.acquire();
    raw.del("lock:thing");
    proxy.reset_connections();
    EXPECT_EQ(held.release(), release_result::expired);
}

TEST_F(Guard, ReportsTheOutcomeOfASecondRelease) {
    for (const bool first_one_arrives : {false, true}) {
        auto held = lock.acquire();
        proxy.refuse_connections();
        if (first_one_arrives) proxy.swallow_reply("EVAL");
        else proxy.reset_connections();
        EXPECT_EQ(held.release(), release_result::unknown);
        proxy.accept_connections();
        EXPECT_EQ(held.release(), first_one_arrives ? release_result::unknown : release_result::released);
    }
}

TEST_F(Guard, StaysWithTheParentAfterFork) {
    auto held = lock.acquire();
    child_process child{[&] {
        EXPECT_FALSE(held);
        EXPECT_EQ(held.release(), release_result::not_held);
        EXPECT_TRUE(lock.try_acquire().empty());
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_EQ(proxy.connections_seen(), 2U);
    EXPECT_EQ(held.release(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
