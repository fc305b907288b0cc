// Tests how a client decides which thread performs its I/O.
#include <tranca/managed/detail/net/poller_role.hpp>

namespace tranca::testing {
namespace {

class PollerRole : public ::testing::Test {
protected:
    /// Simulates one complete wait, and returns true if the waiting thread became the poller.
    [[nodiscard]] bool polls(std::thread::id thread, bool renews_leases = false) {
        const bool is_poller = role.begin_wait(thread, now, renews_leases);
        if (is_poller) role.leave();
        role.end_wait();
        return is_poller;
    }

    poller_role role;
    clock::time_point now{1'000h};
    const std::thread::id first = std::this_thread::get_id(), second{};
};

TEST_F(PollerRole, SoleCallerPollsUnlessLeasesNeedRenewal) {
    EXPECT_TRUE(polls(first));
    EXPECT_FALSE(polls(first, true));
    EXPECT_TRUE(polls(first));
}

TEST_F(PollerRole, CallersStopPollingBrieflyWhenCallingThreadChanges) {
    EXPECT_TRUE(polls(first));
    EXPECT_FALSE(polls(second));
    now += 1s;
    EXPECT_TRUE(polls(second));
}

TEST_F(PollerRole, IsTakenFromAPollerOnlyWhileItSleeps) {
    ASSERT_TRUE(role.begin_wait(first, now, false));
    EXPECT_FALSE(role.take());
    role.begin_sleep();
    EXPECT_FALSE(role.has_followers());
    role.begin_following(now);
    EXPECT_TRUE(role.has_followers());
    EXPECT_TRUE(role.take());
    role.leave();
    EXPECT_FALSE(role.end_sleep());
}

}  // namespace
}  // namespace tranca::testing
