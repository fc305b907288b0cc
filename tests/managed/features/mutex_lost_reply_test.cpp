// Tests lost replies during a wait or a release. contract/unknown_outcome_test.cpp covers single attempts.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class LostReply : public mutex_fixture {
protected:
    void SetUp() override { ASSERT_TRUE(lock.acquire()); }  // Loads the scripts and checks permissions.

    tcp_proxy proxy{server.tcp()};
    client through{proxy.url() + short_timeouts};
    mutex lock{through, "thing", with_ttl(60s)};
};

// The notification is lost, and so are the replies to the next two requests.
TEST_F(LostReply, WaiterRecoversEvenIfTheNextConnectionBreaks) {
    occupy();
    waiter next{lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    proxy.black_hole(direction::to_client);
    vacate();
    const auto owner = raw.get(lock_key);
    proxy.forget_commands();
    proxy.reset_connections();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.commands(script_call(scripts::mutex_acquire)) >= 2; }));
    proxy.reset_connections();
    proxy.pass();
    ASSERT_TRUE(next.granted_within(20s));
    EXPECT_GT(proxy.commands(matching_regex(std::string{scripts::mutex_transfer.sha1()} + ".* " + *owner)), 0U);
    EXPECT_NE(raw.get(lock_key), owner) << "a late duplicate could restore the first owner token";
    EXPECT_EQ(next.held.release(), release_result::released);
    EXPECT_FALSE(exists());
}

// A release is retried however often its connection breaks, whether or not the server has already run it.
TEST_F(LostReply, ReleaseIsRetried) {
    const client patient{proxy.url() + "?command_timeout=20s", {.on_event = *events}};
    const mutex mine{patient, "thing", with_ttl(60s)};
    for (const auto how : {ending::reset, ending::close}) {
        auto held = mine.acquire();
        proxy.swallow_reply(release_call(), how);
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_FALSE(exists());
    }
    auto held = mine.acquire();
    for (int cut = 0; cut < 3; ++cut)
        proxy.hold(release_call());
    const std::jthread cutter{[&] {
        for (int cut = 0; cut < 3; ++cut) {
            ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
            proxy.reset_held();
        }
    }};
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(exists());
    EXPECT_EQ(events->count(event::kind::release_expired), 0u);
}

// The retry cannot tell whether the first release freed the lock or the lease had already expired.
TEST_F(LostReply, ReleaseIsUnknownIfAnotherOwnerHasTheLock) {
    auto held = lock.acquire();
    proxy.hold_reply(release_call());
    const std::jthread other{[&] {
        ASSERT_TRUE(proxy.wait_until_held(5s));
        raw.set(lock_key, "foreign", 60s);
        proxy.reset_held();
    }};
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_EQ(raw.get(lock_key), "foreign");
}

}  // namespace
}  // namespace tranca::testing
