// Tests the names and TTLs of a lock's keys, and the effect of losing a key or receiving a delayed request.
#include <tranca/managed/detail/topology/slot_map.hpp>

#include "managed/contract/queue_fixture.hpp"

namespace tranca::testing {
namespace {

INSTANTIATE_FOR_QUEUED(QueueKeys);

TEST_P(QueueKeys, HaveATtl) {
    const auto held = hold();
    auto killed = waiting_process(1h);
    ASSERT_TRUE(wait_until_subscribed(1));
    killed.sigkill();
    for (const auto& key : {primitive.queue_key(), primitive.tickets_key()})
        EXPECT_THAT(raw.pttl(key), AllOf(::testing::Gt(0), ::testing::Le(10'000))) << key;
}

TEST_P(QueueKeys, InspectCountsTheWaiters) {
    const auto held = hold();
    EXPECT_EQ(make().inspect().waiters, 0);
    const waiting_client first{server.url(), primitive}, second{server.url(), primitive};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return make().inspect().waiters == 2; }));
    EXPECT_TRUE(make().inspect().held());
}

TEST_P(QueueKeys, WaitersSurviveTheLossOfEitherKey) {
    for (const auto& key : {primitive.queue_key(), primitive.tickets_key()}) {
        SCOPED_TRACE(key);
        auto held = hold();
        waiting_client first{server.url(), primitive, brief_ttl}, second{server.url(), primitive, brief_ttl};
        ASSERT_TRUE(wait_until_subscribed(2));
        raw.del(key);
        ASSERT_TRUE(eventually(generous_timeout, [&] {
            return raw.checked_command({"ZCARD", primitive.queue_key()}).integer >= 2 && subscribed_waiters(raw) == 2;
        }));
        held.release();
        ASSERT_TRUE(
            eventually(wake_timeout, [&] { return first.is_granted_within(0ms) || second.is_granted_within(0ms); }));
        auto& loser = first.held ? second : first;
        EXPECT_FALSE(loser.is_granted_within(20ms));
        (first.held ? first : second).held.release();
        EXPECT_TRUE(loser.is_granted_within(wake_timeout));
    }
}

TEST_P(QueueKeys, ShareThePrefixAndSlotOfTheLockAndAreReserved) {
    const auto held = hold();
    const waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    for (const auto& key : raw.keys()) {
        if (key == primitive.key || key.starts_with("lock:thing2")) continue;
        EXPECT_TRUE(key.starts_with(primitive.key)) << key;
        EXPECT_EQ(hash_slot(key), hash_slot(primitive.key)) << key;
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return mutex(redis, key, {.prefix = ""}); })) << key;
    }
}

// An application may lock millions of names once each, so keys must not accumulate. Only a quorum keeps its last
// fencing token for longer.
TEST_P(QueueKeys, ExpireWithinAMinuteOfTheLastUse) {
    auto held = make(10s).acquire();
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    held.release();
    ASSERT_TRUE(next.is_granted_within(wake_timeout));
    next.held.release();
    for (const auto& key : raw.keys()) {
        const auto max_ttl = primitive.title == "QuorumMutex" && key.ends_with(":fences") ? 900'000 : 60'000;
        EXPECT_TRUE(is_helper_key(key)) << key;
        EXPECT_THAT(raw.pttl(key), AllOf(::testing::Gt(0), ::testing::Le(max_ttl))) << key;
    }
}

// An old connection may deliver any earlier request once more.
TEST_P(QueueKeys, LateAcquireOrRenewalDoesNotChangeReleaseAfter) {
    tcp_proxy proxy{server.tcp()};
    auto held = hold();
    waiting_client next{proxy.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    held.release();
    ASSERT_TRUE(next.is_granted_within(wake_timeout));
    EXPECT_TRUE(next.held.extend());
    const auto earlier = proxy.commands();
    next.held.release_after(1h);
    for (const auto& late : earlier) {
        if (late.arguments.front() == "SUBSCRIBE") continue;
        raw.command(late.arguments);
        const auto state = inspect(redis, primitive.key);
        ASSERT_EQ(state.holders.size(), 1u) << late.text();
        ASSERT_GT(state.remaining(), 59min) << late.text();
    }
}

}  // namespace
}  // namespace tranca::testing
