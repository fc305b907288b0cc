// When a wait makes its next attempt and when it gives up, without a server.
#include <gmock/gmock.h>

#include <tranca/tranca.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

TEST(WaitPolicy, GoesOnDuringAMigrationAndKeepsAnEarlierDoubt) {
    wait_policy policy{{1ms, 50ms}, true, true};
    policy.on_failure(unsent(errc::try_again));
    policy.on_failure(doubtful(errc::timeout));
    policy.on_failure(unsent(errc::try_again));
    EXPECT_NE(policy.next_pause(1s, 1s), std::nullopt);
    EXPECT_TRUE(error_of([&] { return policy.next_pause(2s, 0s); }).in_doubt());
}

TEST(WaitPolicy, BacksOffDuringAnOutageAndThrowsItAtTheDeadline) {
    wait_policy policy{{1ms, 50ms}, true, true};
    policy.on_busy();
    policy.on_failure(doubtful(errc::timeout));
    for (int attempt = 0; attempt < 10; ++attempt) {
        static_cast<void>(policy.next_pause(1min, 1h));
        policy.on_failure(unsent(errc::connect_failed));
    }
    EXPECT_GE(policy.next_pause(1min, 1h), 500ms);
    EXPECT_TRUE(error_of([&] { return policy.next_pause(1min, 0ms); }).in_doubt());

    policy.on_busy();
    EXPECT_LE(policy.next_pause(1min, 1h).value(), 50ms);
    EXPECT_EQ(policy.next_pause(1min, 0ms), std::nullopt);
}

TEST(WaitPolicy, EndsAWaitThatCannotSucceed) {
    const auto ends_wait = [](bool can_reconnect, bool has_ttl, const error& failure) {
        wait_policy policy{{1ms, 50ms}, can_reconnect, has_ttl};
        policy.on_busy();
        return thrown_by([&] { policy.on_failure(failure); }).has_value();
    };
    EXPECT_TRUE(ends_wait(true, true, unsent(errc::authentication)));
    EXPECT_TRUE(ends_wait(false, true, doubtful(errc::connection_lost)));
    EXPECT_TRUE(ends_wait(true, false, doubtful(errc::timeout)));
    EXPECT_FALSE(ends_wait(true, false, unsent(errc::connect_failed)));
    EXPECT_FALSE(ends_wait(false, true, unsent(errc::out_of_memory)));
}

TEST(PollSchedule, ClimbsToAPlateauAndThenGrowsSlowly) {
    const auto expect_pauses = [](const poll_schedule& polling, milliseconds waited, milliseconds from,
                                  milliseconds to) {
        std::set<clock::duration> pauses;
        for (int i = 0; i < 1'000; ++i)
            pauses.insert(polling.pause_after(waited));
        EXPECT_GE(*pauses.begin(), from);
        EXPECT_LE(*pauses.rbegin(), to);
        EXPECT_GE(*pauses.rbegin() - *pauses.begin(), (to - from) / 2) << "jitter";
    };
    const poll_schedule by_default{lock_options{}.poll, lock_options{}.max_poll};
    expect_pauses(by_default, 48ms, 1ms, 2ms);
    expect_pauses(by_default, 80ms, 5ms, 10ms);
    expect_pauses(by_default, 120ms, 10ms, 20ms);
    expect_pauses(by_default, 1h, 10ms, 20ms);
    expect_pauses({1ms, 1s}, 500ms, 10ms, 20ms);
    expect_pauses({1ms, 1s}, 2'502ms, 50ms, 100ms);
    expect_pauses({1ms, 1s}, 1h, 500ms, 1s);
    expect_pauses({200ms, 50ms}, 1h, 200ms, 200ms);
}

TEST(PollSchedule, StaysShortForLongerInAFifoLock) {
    const poll_schedule polling{1ms, default_max_poll};
    EXPECT_LE(polling.fifo_pause_after(150ms), 2ms);
    EXPECT_GE(polling.fifo_pause_after(1s), 10ms);
}

TEST(PollSchedule, RejectsAMaxPollOfZero) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, "max_poll", [] { return poll_schedule{1ms, 0ms}; }));
}

TEST(GapForOtherProcesses, IsATenthOfAHoldOfOverAMillisecondUpToTenMilliseconds) {
    EXPECT_EQ(gap_for_other_processes(1ms), 0ms);
    EXPECT_EQ(gap_for_other_processes(2ms), 200us);
    EXPECT_EQ(gap_for_other_processes(1h), 10ms);
}

}  // namespace
}  // namespace tranca::testing
