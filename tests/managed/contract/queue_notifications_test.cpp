// Tests that Pub/Sub notifications are only an optimization. Waiters do not poll when notifications work, and keep
// their guarantees when they do not.
#include "managed/contract/queue_fixture.hpp"

namespace tranca::testing {
namespace {

INSTANTIATE_FOR_QUEUED(Notifications);

// A polling waiter would retry every 4 ms. A quorum's waiter legitimately retries all masters after 0.25 s and 0.5 s.
TEST_P(Notifications, WaiterDoesNotPollInLongOrShortWaits) {
    auto held = hold();
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    raw.reset_stats();
    EXPECT_FALSE(next.is_granted_within(500ms));
    EXPECT_LE(raw.calls("evalsha"), primitive.title == "QuorumMutex" ? 9 : 1);
    next.give_up();
    ASSERT_TRUE(wait_until_queued(0));
    EXPECT_FALSE(next.is_granted_within(generous_timeout));
    raw.reset_stats();
    EXPECT_TRUE(next.lock().try_acquire_for(150ms).empty());
    EXPECT_LE(raw.calls("evalsha"), 5);
}

TEST_P(Notifications, WaiterWithoutChannelsPollsAndKeepsItsPlace) {
    for (const auto& user : {user_with(server, {"~*", "resetchannels", "+@all"}), user_without(server, {"subscribe"}),
                             user_without(server, {"publish"})}) {
        auto held = hold();
        waiting_client polling{user.url(), primitive};
        ASSERT_TRUE(wait_until_queued(1));
        waiting_client sleeping{server.url(), primitive, brief_ttl};
        ASSERT_TRUE(wait_until_subscribed(1));
        EXPECT_TRUE(first_waiter_retries());  // The ticket of a polling waiter lasts only a second.
        held.release();
        ASSERT_TRUE(polling.is_granted_within(wake_timeout)) << user.name();
        EXPECT_TRUE(polling.held.extend());
        polling.held.release();
        EXPECT_TRUE(sleeping.is_granted_within(1s + wake_timeout)) << user.name();
    }
}

TEST_P(Notifications, HolderWithoutPublishPermissionStillHandsOver) {
    const auto user = user_without(server, {"publish", "pubsub"});
    const client silent{user.url()};
    auto held = primitive.make(silent, {}).acquire();
    waiting_client next{server.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(make().try_acquire().empty());
    EXPECT_TRUE(next.is_granted_within(1s + wake_timeout));
}

TEST_P(Notifications, LostSubscriptionIsReplaced) {
    for (const bool is_released_meanwhile : {true, false}) {
        auto held = hold();
        waiting_client next{server.url(), primitive};
        ASSERT_TRUE(wait_until_subscribed(1));
        EXPECT_EQ(raw.checked_command({"CLIENT", "KILL", "TYPE", "pubsub"}), 1);
        EXPECT_TRUE(is_released_meanwhile || (has_subscribers(1) && wait_until_subscribed(1)));
        held.release();
        EXPECT_TRUE(next.is_granted_within(wake_timeout));
    }
}

TEST_P(Notifications, LostNotificationOnlyDelaysTheGrant) {
    tcp_proxy proxy{server.tcp()};
    auto held = hold();
    waiting_client next{proxy.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    proxy.black_hole(direction::to_client, 2);  // Connection 2 is the subscription.
    held.release();
    ASSERT_TRUE(next.is_granted_within(1s + wake_timeout));
    proxy.pass();
    EXPECT_TRUE(next.held.extend());
}

// The notification announces a grant that has since expired, and the waiter has a newer ticket.
TEST_P(Notifications, LateNotificationGrantsNothing) {
    const auto held = hold();
    waiting_client next{server.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto old = read_first_ticket();
    ASSERT_TRUE(first_waiter_retries());
    const auto fence = primitive.is_string() ? fence_id(0s) : "12345";
    EXPECT_EQ(raw.checked_command({"PUBLISH", old.channel, old.token + " " + old.stamp + " " + fence}), 1);
    EXPECT_FALSE(next.is_granted_within(100ms));
}

TEST_P(Notifications, RepeatedNotificationGrantsNothing) {
    auto held = hold();
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto channel = read_first_ticket().channel;
    auto eavesdropper = server.raw();
    eavesdropper.checked_command({"SUBSCRIBE", channel});
    held.release();
    const auto notification = eavesdropper.receive()[2].text;
    ASSERT_TRUE(next.is_granted_within(wake_timeout));
    raw.checked_command({"PUBLISH", channel, notification});
    EXPECT_EQ(next.held.release(), release_result::released);
    held = hold();
    next.wait_again();
    ASSERT_TRUE(wait_until_subscribed(1));
    raw.checked_command({"PUBLISH", channel, notification});
    EXPECT_FALSE(next.is_granted_within(100ms));
}

TEST_P(Notifications, ForgedAndGarbledNotificationsGrantNothing) {
    auto held = hold();
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto [owner, stamp, channel] = read_first_ticket();
    const auto fence = primitive.is_string() ? fence_id(0s) : "12345";
    for (const auto& message :
         {""s, " "s, "test"s, "\0\xff\r\n"s, owner, owner + " ", owner + " x " + fence, owner + " 0 " + fence,
          owner + " -1 " + fence, owner + " " + std::string(30, '9') + " " + fence,
          std::string(token::size, 'f') + " " + stamp + " " + fence, std::string(100'000, 'x')})
        raw.checked_command({"PUBLISH", channel, message});
    EXPECT_FALSE(next.is_granted_within(100ms));
    held.release();
    EXPECT_TRUE(next.is_granted_within(wake_timeout));
}

class ForeignLock : public queue_fixture {};

[[nodiscard]] std::vector<queued_primitive> string_locks() {
    auto locks = queued_primitives();
    std::erase_if(locks, std::not_fn(&queued_primitive::is_string));
    return locks;
}

INSTANTIATE_TEST_SUITE_P(, ForeignLock, ::testing::ValuesIn(string_locks()),
                         [](const auto& shown) { return shown.param.title; });

// Another program releases its lock with DEL, which publishes no notification.
TEST_P(ForeignLock, MakesWaitersPoll) {
    raw.checked_command({"SET", primitive.key, "another program", "NX", "PX", "60000"});
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(has_subscribers(1));
    raw.reset_stats();
    EXPECT_TRUE(eventually(wake_timeout, [&] { return raw.calls("evalsha") > 10; }));
    EXPECT_EQ(subscribed_waiters(raw), 0u);
    raw.del(primitive.key);
    EXPECT_TRUE(next.is_granted_within(wake_timeout));
}

INSTANTIATE_FOR_QUEUED(HalfOpenSubscription);

// The server still counts the subscriber, so only the client can detect the failure.
TEST_P(HalfOpenSubscription, IsReplacedAfterTheFirstMissedNotification) {
    tcp_proxy proxy{server.tcp()};
    auto held = hold();
    waiting_client next{proxy.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto old_channel = read_first_ticket().channel;
    for (const auto& command : proxy.commands())
        if (command.arguments.front() == "SUBSCRIBE") proxy.black_hole(direction::to_client, command.connection);
    // The release must find the waiter asleep, as it is just after refreshing its ticket. A quorum_mutex that is in the
    // middle of a periodic attempt gets the lock without needing the notification.
    const auto old_stamp = read_first_ticket().stamp;
    ASSERT_TRUE(eventually(generous_timeout, [&] { return read_first_ticket().stamp != old_stamp; }));
    held.release();
    ASSERT_TRUE(next.is_granted_within(generous_timeout));
    next.held.release();
    held = hold();
    next.wait_again();
    EXPECT_TRUE(eventually(generous_timeout,
                           [&] { return subscribed_waiters(raw) == 1 && read_first_ticket().channel != old_channel; }));
}

}  // namespace
}  // namespace tranca::testing
