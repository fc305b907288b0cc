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
