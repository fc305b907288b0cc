// The decisions of the local queues, without threads, a clock or a server. contract/waiting_test.cpp has the rest.
#include <gmock/gmock.h>

#include <tranca/detail/waiting/queue_policy.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

class QueuePolicy : public ::testing::Test {
protected:
    using key_list = std::vector<std::string>;

    struct thread final : queue_policy::waiter {
        using waiter::waiter;
        void notify() noexcept override { is_notified = true; }

        bool is_notified = false;
    };

    /// Returns a thread that has not made an attempt yet.
    thread& arrive(key_list keys = {"a"}, std::int64_t limit = 1, milliseconds max_poll = 50ms) {
        const auto& kept = key_lists.emplace_back(std::move(keys));
        return threads.emplace_back(wait_terms{kept, limit, {1ms, max_poll}, max_requests});
    }

    /// Returns a thread whose first attempt has found the lock busy.
    thread& join(key_list keys = {"a"}, std::int64_t limit = 1, milliseconds max_poll = 50ms) {
        auto& self = arrive(std::move(keys), limit, max_poll);
        find_busy(self);
        return self;
    }

    void find_busy(thread& self) {
        policy.on_busy(self, now);
        queue_policy::begin_pause(self, pause, now);
        self.is_notified = false;
    }

    /// Returns how long the thread has to sleep, or zero if it makes its attempt now.
    clock::duration sleep_of(thread& self) { return policy.try_end_pause(self, now).value_or(now) - now; }

    bool attempts(thread& self) { return sleep_of(self) == 0ms; }

    void release(const key_list& keys = {"a"}) {
        policy.on_release_sent(keys, now);
        policy.on_release_answered(keys, now);
    }

    static constexpr milliseconds pause{2};
    static constexpr bool acquired = true, gave_up = false;
    int max_requests = 16;
    clock::time_point now{1h};  // A multiple of 10 ms, so that the first streak starts now.
    std::deque<key_list> key_lists;
    std::deque<thread> threads;
    queue_policy policy;
};

TEST_F(QueuePolicy, LetsOnlyTheFirstThreadPoll) {
    auto &first = join(), &second = join();
    EXPECT_EQ(sleep_of(first), pause);
    now += pause;
    EXPECT_TRUE(attempts(first));
    EXPECT_FALSE(attempts(second));
}

TEST_F(QueuePolicy, PromotesThreadsInOrderAndRestartsTheirPause) {
    auto &first = join(), &canceled = join(), &second = join(), &third = join();
    first.is_notified = false;
    now += 500ms;
    policy.leave(canceled, gave_up, now);
    EXPECT_FALSE(first.is_notified || second.is_notified);
    policy.leave(first, acquired, now);
    EXPECT_TRUE(second.is_notified);
    EXPECT_EQ(sleep_of(second), pause);
    EXPECT_FALSE(third.is_notified);
}

TEST_F(QueuePolicy, SparesANewWaitItsAttemptOnlyAfterARecentAnswer) {
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
    auto& first = join();
    EXPECT_TRUE(policy.join_if_busy(arrive(), now + 19ms));
    EXPECT_FALSE(policy.join_if_busy(arrive(), now + 20ms));
    policy.on_failure(first);
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
    now += 1s;
    release();
    EXPECT_TRUE(policy.join_if_busy(arrive(), now));
}

TEST_F(QueuePolicy, ForgetsAQueueWithItsLastThread) {
    policy.leave(join({"a", "b"}), acquired, now);
    release({"a", "b"});
    EXPECT_FALSE(policy.join_if_busy(arrive({"a", "b"}), now));
}

TEST_F(QueuePolicy, SeparatesThreadsThatCannotPollForEachOther) {
    join();
    const std::array others{&join({"b"}), &join({"a", "b"}), &join({"a"}, 2), &join({"a"}, 1, 5s)};
    now += pause;
    for (auto* const each : others)
        EXPECT_TRUE(attempts(*each));
}

TEST_F(QueuePolicy, LetsAsManyThreadsPollAsThereArePermitsUpToEight) {
    for (const int limit : {3, 100}) {
        int pollers = 0;
        for (int i = 0; i < 20; ++i)
            pollers += sleep_of(join({"a"}, limit)) == pause ? 1 : 0;
        EXPECT_EQ(pollers, std::min(limit, 8));
    }
}

TEST_F(QueuePolicy, WakesTheNextThreadAfterAGrantOnlyForASemaphore) {
    for (const int limit : {1, 2}) {
        auto &first = join({"a"}, limit), &second = join({"a"}, limit);
        policy.leave(first, acquired, now);
        EXPECT_EQ(attempts(second), limit > 1);
    }
}

TEST_F(QueuePolicy, WakesTheFirstThreadWhenAReleaseIsSentAndWhenItIsAnswered) {
    auto &first = join(), &second = join(), &unrelated = join({"b"});
    policy.on_release_sent({"a"}, now);
    EXPECT_TRUE(first.is_notified);
    EXPECT_TRUE(attempts(first));
    policy.on_release_answered({"a"}, now);
    find_busy(first);  // Its attempt has overtaken the release.
    EXPECT_TRUE(attempts(first));
    find_busy(first);
    EXPECT_FALSE(attempts(first));
    EXPECT_FALSE(second.is_notified || unrelated.is_notified);
}

TEST_F(QueuePolicy, WakesTheNextThreadIfTheFirstGivesUp) {
    auto &first = join(), &second = join();
    policy.leave(first, gave_up, now);
    EXPECT_TRUE(attempts(second));
}

TEST_F(QueuePolicy, GivesTheQueuesOfAKeyAHeadStartInRotation) {
    const std::array overlapping{&join({"a", "hot"}), &join({"b", "hot"}), &join({"hot"})};
    for (auto* const expected : overlapping) {
        policy.on_release_sent({"c", "hot"}, now);
        for (auto* const each : overlapping)
            EXPECT_EQ(attempts(*each), each == expected);
        policy.on_release_answered({"c", "hot"}, now);
        for (auto* const each : overlapping) {
            EXPECT_TRUE(attempts(*each));
            find_busy(*each);
        }
    }
}

TEST_F(QueuePolicy, WakesAtMostEightQueuesOfAKey) {
    for (int i = 0; i < 20; ++i)
        join({std::to_string(i), "hot"});
    release({"hot"});
    EXPECT_EQ(std::ranges::count_if(threads, [&](thread& each) { return attempts(each); }), 8);
}

TEST_F(QueuePolicy, LeavesAGapOfATenthOfEachStreak) {
    auto& first = join();
    const auto gap_after = [&](milliseconds streak) {
        now += streak;
        release();
        const auto gap = sleep_of(first);
        now += gap;
        EXPECT_TRUE(gap == 0ms || attempts(first));
        find_busy(first);
        return gap;
    };
    EXPECT_EQ(gap_after(10ms), 0ms);
    EXPECT_EQ(gap_after(10ms), 2ms);
    EXPECT_EQ(gap_after(1ms), 0ms);
    EXPECT_EQ(gap_after(5s), 10ms);
}

TEST_F(QueuePolicy, LeavesGapsBetweenTwoThreadsThatAlternate) {
    clock::duration gaps{};
    for (int turn = 0; turn < 100; ++turn) {
        auto& next = join();
        now += 3ms;
        release();
        const auto gap = sleep_of(next);
        gaps += gap;
        now += gap;
        policy.leave(next, acquired, now);
    }
    EXPECT_GE(gaps, 20ms);
    EXPECT_LE(gaps, 45ms);
}

TEST_F(QueuePolicy, LetsAParkedThreadTryOnlyAfterAFailureOrASecondWithoutAnAnswer) {
    auto &first = join(), &parked = join();
    EXPECT_EQ(sleep_of(parked), 1s);
    now += 1s;
    find_busy(first);
    EXPECT_EQ(sleep_of(parked), 1s);
    now += 1s;
    EXPECT_TRUE(attempts(parked));
    find_busy(parked);
    now += 1s;
    find_busy(first);
    policy.on_failure(first);
    EXPECT_TRUE(attempts(parked));
}

TEST_F(QueuePolicy, KeepsThreadsParkedBehindOneThatPollsRarely) {
    join({"a"}, 1, 5s);
    auto& parked = join({"a"}, 1, 5s);
    now += 5s;
    EXPECT_FALSE(attempts(parked));
    now += 5s;
    EXPECT_TRUE(attempts(parked));
}

TEST_F(QueuePolicy, ForgetsTheBackoffOfAParkedThreadAfterAnOutage) {
    auto &first = join(), &parked = join();
    queue_policy::begin_pause(parked, 1s, now);
    now += 1s;
    find_busy(first);
    EXPECT_FALSE(attempts(parked));
    policy.leave(first, acquired, now);
    EXPECT_LE(sleep_of(parked), 2ms);
}

TEST_F(QueuePolicy, DoesNotCountAWokenAttemptAsAPoll) {
    max_requests = 1;
    auto &hot = join({"a"}), &other = join({"b"});
    release({"a"});
    EXPECT_TRUE(attempts(hot));
    now += pause;
    EXPECT_TRUE(attempts(other));
}

TEST_F(QueuePolicy, LeavesHalfOfTheContextsToTheHolders) {
    for (const auto& [contexts, expected] : {std::pair{1, 1}, {4, 2}, {16, 8}, {100, 8}}) {
        max_requests = contexts;
        threads.clear();
        policy = {};
        for (int i = 0; i < 20; ++i)
            join({std::to_string(i)});
        now += pause;
        EXPECT_EQ(std::ranges::count_if(threads, [&](thread& each) { return attempts(each); }), expected);
    }
}

TEST_F(QueuePolicy, PostponesAPollUntilAnotherHasEndedOrItIsWokenOrOverdue) {
    max_requests = 1;
    auto &hanging = join({"a"}), &postponed = join({"b"}), &woken = join({"c"}), &overdue = join({"d"});
    now += pause;
    EXPECT_TRUE(attempts(hanging));
    EXPECT_THAT(sleep_of(postponed), AllOf(::testing::Ge(25ms), ::testing::Le(50ms)));
    release({"c"});
    EXPECT_TRUE(attempts(woken));
    policy.leave(woken, acquired, now);

    now += 50ms;
    policy.on_failure(hanging);
    EXPECT_TRUE(attempts(postponed));
    EXPECT_FALSE(attempts(overdue));
    now += 1s;
    EXPECT_TRUE(attempts(overdue));
}

}  // namespace
}  // namespace tranca::testing
