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
        return threads.emplace_back(wait_terms{kept, limit, {1ms, max_poll}, max_requests, has_tickets});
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
    clock::duration sleep_of(thread& self) {
        const auto next = policy.attempt_or_postpone(self, now);
        if (std::holds_alternative<queue_policy::attempt_begun>(next)) return 0ms;
        return std::get<queue_policy::postponed>(next).until - now;
    }

    bool attempts(thread& self) { return sleep_of(self) == 0ms; }

    bool waits_for_notification(thread& self) { return now + sleep_of(self) == clock::time_point::max(); }

    void release(const key_list& keys = {"a"}) {
        policy.on_release_sent(keys, now);
        policy.on_release_answered(keys, now);
    }

    static constexpr milliseconds pause{2};
    static constexpr bool acquired = true, gave_up = false;
    int max_requests = 16;
    bool has_tickets = false;
    clock::time_point now{1h};
    std::deque<key_list> key_lists;
    std::deque<thread> threads;
    queue_policy policy;
};

TEST_F(QueuePolicy, SparesANewWaitItsAttemptOnlyAfterARecentAnswer) {
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
    auto& first = join();
    now += 19ms;
    EXPECT_TRUE(policy.join_if_busy(arrive(), now));
    now += 1ms;
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));

    release();
    EXPECT_TRUE(policy.join_if_busy(arrive(), now));
    ASSERT_TRUE(attempts(first));
    policy.on_failure(first);
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
}

TEST_F(QueuePolicy, ForgetsAQueueWithItsLastThread) {
    policy.leave(join(), gave_up, now);
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
}

TEST_F(QueuePolicy, SeparatesThreadsThatCannotPollForEachOther) {
    join();
    EXPECT_FALSE(policy.join_if_busy(arrive({"b"}), now));
    EXPECT_FALSE(policy.join_if_busy(arrive({"a", "b"}), now));
    EXPECT_FALSE(policy.join_if_busy(arrive({"a"}, 2), now));
    EXPECT_FALSE(policy.join_if_busy(arrive({"a"}, 1, 1s), now));
}

TEST_F(QueuePolicy, LetsOnlyTheFrontPoll) {
    auto &first = join(), &second = join();
    EXPECT_EQ(sleep_of(first), pause);
    now += pause;
    EXPECT_TRUE(waits_for_notification(second));
    EXPECT_TRUE(attempts(first));
    EXPECT_FALSE(attempts(second));
    find_busy(first);
    EXPECT_TRUE(waits_for_notification(second));
}

TEST_F(QueuePolicy, WakesTheFrontWhenAReleaseIsSentAndWhenItIsAnswered) {
    auto &first = join(), &second = join();
    policy.on_release_sent({"a"}, now);
    EXPECT_TRUE(first.is_notified);
    EXPECT_FALSE(second.is_notified);
    now += 1ms;
    ASSERT_TRUE(attempts(first));
    find_busy(first);
    ASSERT_FALSE(attempts(first));

    policy.on_release_answered({"a"}, now);
    EXPECT_TRUE(first.is_notified);
    EXPECT_TRUE(attempts(first));
}

TEST_F(QueuePolicy, RepeatsAnAttemptThatMayHaveOvertakenARelease) {
    auto& first = join();
    now += pause;
    ASSERT_TRUE(attempts(first));
    now += 1ms;
    release();
    find_busy(first);
    EXPECT_TRUE(attempts(first));
}

TEST_F(QueuePolicy, PassesAWakeUpOnIfTheFrontGivesUp) {
    auto &first = join(), &second = join();
    release();
    policy.leave(first, gave_up, now);
    EXPECT_TRUE(second.is_notified);
    EXPECT_TRUE(attempts(second));
}

TEST_F(QueuePolicy, WakesTheQueuesOfAKeyInRotation) {
    auto &first = join(), &second = join({"b", "a"});
    release();
    EXPECT_TRUE(attempts(first));
    EXPECT_FALSE(attempts(second));
    release();
    EXPECT_TRUE(attempts(second));
}

TEST_F(QueuePolicy, PausesAfterTheGrantOfALock) {
    auto &first = join(), &second = join();
    now += pause;
    ASSERT_TRUE(attempts(first));
    policy.leave(first, acquired, now);
    EXPECT_FALSE(attempts(second));
    now += 50ms;
    EXPECT_TRUE(attempts(second));
}

TEST_F(QueuePolicy, AllowsOneMoreAttemptForEachPermitUntilTheSemaphoreIsFull) {
    auto &first = join({"a"}, 9), &second = join({"a"}, 9), &third = join({"a"}, 9), &fourth = join({"a"}, 9);
    release();
    now += 1ms;
    ASSERT_TRUE(attempts(first));
    EXPECT_FALSE(attempts(second));

    policy.leave(first, acquired, now);
    ASSERT_TRUE(attempts(second));
    ASSERT_TRUE(attempts(third));
    EXPECT_FALSE(attempts(fourth));

    find_busy(second);
    find_busy(third);
    EXPECT_EQ(sleep_of(second), pause);
    now += pause;
    EXPECT_TRUE(attempts(second));
    EXPECT_FALSE(attempts(third));
}

TEST_F(QueuePolicy, LetsOneMoreThreadTryForEachAttemptThatStalls) {
    auto &first = join(), &second = join(), &third = join();
    now += pause;
    ASSERT_TRUE(attempts(first));
    EXPECT_TRUE(second.is_notified);
    EXPECT_EQ(sleep_of(second), 250ms);
    now += 250ms;
    EXPECT_TRUE(attempts(second));
    EXPECT_EQ(sleep_of(third), 250ms);
}

TEST_F(QueuePolicy, GivesAnAttemptTwoRoundTripsOnASlowLink) {
    auto &first = join(), &second = join();
    now += pause;
    ASSERT_TRUE(attempts(first));
    now += 600ms;
    find_busy(first);
    now += pause;
    ASSERT_TRUE(attempts(first));
    EXPECT_EQ(sleep_of(second), 1200ms);
}

TEST_F(QueuePolicy, OvertakesAnAttemptThatStallsAtItsDeadline) {
    auto &first = join(), &second = join();
    queue_policy::begin_attempt(first, now);
    EXPECT_TRUE(second.is_notified);
    EXPECT_EQ(sleep_of(second), 250ms);
}

TEST_F(QueuePolicy, HoldsBackOnceForATenthOfTheTimeAtTheFront) {
    auto& first = join();
    ASSERT_FALSE(attempts(first));
    now += 30ms;
    release();
    EXPECT_EQ(sleep_of(first), 3ms);
    now += 3ms;
    ASSERT_TRUE(attempts(first));
    find_busy(first);
    release();
    EXPECT_TRUE(attempts(first));
}

TEST_F(QueuePolicy, HoldsBackForAtMostTenMilliseconds) {
    auto& first = join();
    ASSERT_FALSE(attempts(first));
    now += 1s;
    release();
    EXPECT_EQ(sleep_of(first), 10ms);
}

TEST_F(QueuePolicy, LimitsThePollsToEightAndToHalfOfTheContexts) {
    const auto count_polls = [this](int contexts) {
        policy = {};
        max_requests = contexts;
        int polls = 0;
        for (int key = 0; key < 20; ++key) {
            auto& self = join({std::to_string(key)});
            now += pause;
            polls += attempts(self) ? 1 : 0;
        }
        return polls;
    };
    EXPECT_EQ(count_polls(1), 1);
    EXPECT_EQ(count_polls(6), 3);
    EXPECT_EQ(count_polls(64), 8);
}

TEST_F(QueuePolicy, PostponesAPollUntilAnotherHasEndedOrStalled) {
    max_requests = 2;
    auto &first = join({"a"}), &second = join({"b"});
    now += pause;
    ASSERT_TRUE(attempts(first));
    ASSERT_FALSE(attempts(second));

    find_busy(first);
    now += 100ms;
    ASSERT_TRUE(attempts(second));
    ASSERT_FALSE(attempts(first));
    now += 250ms;
    EXPECT_TRUE(attempts(first));
}

TEST_F(QueuePolicy, PostponesAPollForLongerWithManyKeysAndThenMakesIt) {
    max_requests = 2;
    for (const auto& [keys, postponement] : {std::pair{2, 50ms}, {800, 200ms}, {8'000, 500ms}}) {
        SCOPED_TRACE(keys);
        policy = {};
        auto &polling = join({"a"}), &postponed = join({"b"});
        for (int key = 2; key < keys; ++key)
            join({std::to_string(key)});
        now += pause;
        ASSERT_TRUE(attempts(polling));
        const auto sleep = sleep_of(postponed);
        ASSERT_GE(sleep, postponement / 2);
        ASSERT_LE(sleep, postponement);

        find_busy(polling);
        EXPECT_EQ(sleep_of(postponed), sleep);
        now += sleep;
        EXPECT_TRUE(attempts(postponed));
    }
}

TEST_F(QueuePolicy, DoesNotCountAnAttemptAfterAReleaseAsAPoll) {
    max_requests = 2;
    auto &polling = join({"a"}), &woken = join({"b"});
    now += pause;
    ASSERT_TRUE(attempts(polling));
    release({"b"});
    EXPECT_TRUE(attempts(woken));
}

TEST_F(QueuePolicy, SeparatesThreadsWithTicketsFromThoseWithout) {
    join();
    has_tickets = true;
    EXPECT_FALSE(policy.join_if_busy(arrive(), now));
}

TEST_F(QueuePolicy, LetsEachNewFrontTakeItsTicketAtOnce) {
    has_tickets = true;
    auto &first = join(), &second = join();
    EXPECT_TRUE(waits_for_notification(second));
    ASSERT_TRUE(attempts(first));
    policy.leave(first, acquired, now);
    ASSERT_TRUE(attempts(second));
    find_busy(second);
    EXPECT_EQ(sleep_of(second), pause);
}

TEST_F(QueuePolicy, NeverHoldsBackAThreadWithATicket) {
    has_tickets = true;
    auto& front = join();
    ASSERT_TRUE(attempts(front));
    now += 1s;
    find_busy(front);
    release();
    EXPECT_TRUE(attempts(front));
}

TEST_F(QueuePolicy, LetsAThreadRenewItsTicketBehindAnother) {
    has_tickets = true;
    auto &stalled = join(), &second = join();
    ASSERT_TRUE(attempts(stalled));
    now += 250ms;
    ASSERT_TRUE(attempts(second));
    find_busy(stalled);
    find_busy(second);
    now += pause;
    EXPECT_TRUE(attempts(second));
}

TEST_F(QueuePolicy, SparesANewReaderTheQueueWhileReadersAreAdmitted) {
    has_tickets = true;
    auto &first = join({"a"}, 4), &second = join({"a"}, 4);
    EXPECT_TRUE(policy.join_if_busy(arrive({"a"}, 4), now));
    policy.leave(first, acquired, now);
    policy.leave(second, acquired, now);
    EXPECT_FALSE(policy.join_if_busy(arrive({"a"}, 4), now));
}

}  // namespace
}  // namespace tranca::testing
