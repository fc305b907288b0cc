// The decisions of the recovery layer, without a server.
#include <gmock/gmock.h>

#include <tranca/tranca.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

using next_step = recovery_policy::step;

[[nodiscard]] error unsent(errc reason) { return {reason, "test"}; }
[[nodiscard]] error doubtful(errc reason) { return {reason, "test", effect::in_doubt}; }

[[nodiscard]] next_step first_step(operation kind, const error& failure) {
    return recovery_policy{kind, true, false}.on_failure(failure, 0s);
}

TEST(RecoveryPolicy, RetriesOnceAfterAStaleConnection) {
    for (const auto reason :
         {errc::connection_lost, errc::read_only, errc::master_down, errc::cluster_down, errc::timeout}) {
        recovery_policy policy{operation::repeatable, true, false};
        EXPECT_EQ(policy.on_failure(doubtful(reason), 0s),
                  reason == errc::timeout ? next_step::repeat : next_step::reconnect);
        EXPECT_EQ(policy.on_failure(unsent(reason), 0s), next_step::give_up);
        EXPECT_EQ(policy.outcome(), effect::in_doubt);
    }
}

TEST(RecoveryPolicy, DoesNotHideAnOutage) {
    for (const auto reason : {errc::connect_failed, errc::loading, errc::out_of_memory, errc::authentication})
        EXPECT_EQ(first_step(operation::repeatable, unsent(reason)), next_step::give_up);
    recovery_policy borrowed{operation::repeatable, false, false};
    EXPECT_EQ(borrowed.on_failure(unsent(errc::read_only), 0s), next_step::give_up);
}

TEST(RecoveryPolicy, SpendsOnlyOneTimeoutOnAKnownOutage) {
    recovery_policy policy{operation::repeatable, true, true};
    EXPECT_EQ(policy.on_failure(unsent(errc::timeout), 0s), next_step::give_up);
}

TEST(RecoveryPolicy, RetriesOnlyOnceEvenIfTheFailuresDiffer) {
    recovery_policy policy{operation::repeatable, true, false};
    EXPECT_EQ(policy.on_failure(unsent(errc::timeout), 0s), next_step::repeat);
    EXPECT_EQ(policy.on_failure(unsent(errc::read_only), 0s), next_step::give_up);
}

TEST(RecoveryPolicy, RepeatsACommitOnlyIfItHasNotRun) {
    for (const auto reason : {errc::connection_lost, errc::read_only, errc::timeout, errc::try_again}) {
        EXPECT_NE(first_step(operation::commit, unsent(reason)), next_step::give_up);
        EXPECT_EQ(first_step(operation::commit, doubtful(reason)), next_step::give_up);
    }
}

TEST(RecoveryPolicy, DoesNotRepeatAClaimWithoutATtlThatMayStillArrive) {
    EXPECT_EQ(first_step(operation::claim_without_ttl, doubtful(errc::timeout)), next_step::give_up);
    EXPECT_EQ(first_step(operation::claim_without_ttl, doubtful(errc::connection_lost)), next_step::reconnect);
}

TEST(RecoveryPolicy, RepeatsTheApplicationsCommandOnlyForASecondOfAMigration) {
    recovery_policy policy{operation::application_command, true, false};
    EXPECT_EQ(policy.on_failure(unsent(errc::try_again), 999ms), next_step::pause);
    EXPECT_EQ(policy.on_failure(unsent(errc::try_again), 1s), next_step::give_up);
    EXPECT_EQ(first_step(operation::application_command, unsent(errc::read_only)), next_step::give_up);
}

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

TEST(PublishedLease, StaysEndedIfARenewalIsAnsweredTooLate) {
    published_lease lease{10s};
    lease.update(20s, 9s);
    EXPECT_TRUE(lease.is_valid(19s));
    lease.update(30s, 20s);
    EXPECT_FALSE(lease.is_valid(20s));
    lease.update(30s, 19s);  // The renewing thread was paused after it had read the clock.
    EXPECT_FALSE(lease.is_valid(21s));
}

TEST(UnconfirmedReleases, AreBoundedAndEndWithTheirTtl) {
    const key_filter any = [](std::string_view) { return true; };
    unconfirmed_releases releases;
    for (std::size_t i = 0; i <= unconfirmed_releases::max_size; ++i)
        releases.add({"old", {"EVAL"}, 10s}, 0s);
    while (const auto next = releases.next(any, 0s))
        releases.remove(next);
    EXPECT_EQ(releases.finished_count(), unconfirmed_releases::max_size);

    releases.add({"brief", {"EVAL"}, 10s}, 0s);
    releases.add({"lasting", {"EVAL"}, 20s}, 0s);
    EXPECT_EQ(releases.next(any, 0s)->key, "brief");
    EXPECT_EQ(releases.next(any, 0s)->key, "lasting");
    EXPECT_EQ(releases.next(any, 10s)->key, "lasting");
    EXPECT_EQ(releases.next(any, 20s), nullptr);
}

TEST(UnconfirmedReleases, AreSweptByOneThreadWithAPauseAfterTwoSlowFailures) {
    unconfirmed_releases releases;
    releases.add({"on a hung shard", {"EVAL"}, 1h}, 0s);
    EXPECT_TRUE(releases.try_begin_sweep(0s));
    EXPECT_FALSE(releases.try_begin_sweep(1s));
    releases.end_sweep(2s, 2s);
    EXPECT_TRUE(releases.try_begin_sweep(2s));
    releases.end_sweep(1ms, 3s);
    EXPECT_TRUE(releases.try_begin_sweep(3s));
    releases.end_sweep(2s, 5s);
    EXPECT_FALSE(releases.try_begin_sweep(24s));
    EXPECT_TRUE(releases.try_begin_sweep(25s));
}

}  // namespace
}  // namespace tranca::testing
