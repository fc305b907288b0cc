// Tests that waiters acquire in FIFO order, and that a failed waiter delays the others only for a bounded time.
#include <list>

#include "managed/contract/queue_fixture.hpp"

namespace tranca::testing {
namespace {

INSTANTIATE_FOR_QUEUED(Fairness);

TEST_P(Fairness, GrantsInFifoOrder) {
    auto held = hold();
    std::list<waiting_client> waiters;
    while (waiters.size() < 5) {
        waiters.emplace_back(server.url(), primitive, waiters.empty() ? brief_ttl : 10s);
        ASSERT_TRUE(wait_until_subscribed(waiters.size()));
    }
    EXPECT_TRUE(first_waiter_retries());
    auto last_fence = held.fence("thing");
    held.release();
    for (; !waiters.empty(); waiters.pop_front()) {
        ASSERT_TRUE(waiters.front().is_granted_within(wake_timeout)) << waiters.size() << " are left";
        const auto fence = waiters.front().held.fence("thing");
        EXPECT_TRUE(!last_fence || fence > last_fence);
        last_fence = fence;
    }
}

TEST_P(Fairness, NewcomerDoesNotOvertakeASlowWaiter) {
    auto held = hold();
    auto slow = waiting_process();
    ASSERT_TRUE(wait_until_subscribed(1));
    slow.freeze();
    held.release();
    EXPECT_TRUE(make().try_acquire().empty());
}

TEST_P(Fairness, KilledWaitersCauseNoDelay) {
    auto held = hold();
    std::array killed{waiting_process(), waiting_process(), waiting_process()};
    ASSERT_TRUE(wait_until_subscribed(3));
    waiting_client next{server.url(), primitive};
    ASSERT_TRUE(wait_until_subscribed(4));
    for (auto& process : killed)
        process.sigkill();
    ASSERT_TRUE(has_subscribers(1));
    held.release();
    EXPECT_TRUE(next.is_granted_within(wake_timeout));
    EXPECT_TRUE(wait_until_queued(0));
}

TEST_P(Fairness, FrozenWaiterDelaysOthersOnlyUntilItsTicketExpires) {
    auto held = hold();
    auto frozen = waiting_process(1s);
    ASSERT_TRUE(wait_until_subscribed(1));
    waiting_client next{server.url(), primitive, brief_ttl};
    ASSERT_TRUE(wait_until_subscribed(2));
    frozen.freeze();
    held.release();
    ASSERT_TRUE(next.is_granted_within(1s + wake_timeout));
    frozen.resume();
    EXPECT_TRUE(wait_until_queued(1)) << "the resumed waiter must ignore its stale notification";
    EXPECT_TRUE(next.held.extend());
}

TEST_P(Fairness, TicketOfALongLeaseLastsTenSeconds) {
    auto held = hold();
    auto frozen = waiting_process(1h);
    ASSERT_TRUE(wait_until_subscribed(1));
    frozen.freeze();
    held.release();
    const auto state = inspect(redis, primitive.key);
    ASSERT_TRUE(state.held());
    EXPECT_LE(state.remaining(), 10s);
}

TEST_P(Fairness, CanceledWaiterForwardsItsGrant) {
    for (int round = 0; round < 10; ++round) {
        auto held = hold();
        waiting_client first{server.url(), primitive};
        ASSERT_TRUE(wait_until_subscribed(1));
        waiting_client second{server.url(), primitive};
        ASSERT_TRUE(wait_until_subscribed(2));
        const std::jthread stopper{[&] { first.give_up(); }};
        held.release();
        if (first.is_granted_within(generous_timeout)) first.held.release();
        EXPECT_TRUE(second.is_granted_within(wake_timeout)) << "in round " << round;
    }
}

using FairMutex = redis_fixture;

// The lease has expired, but the waiter has not detected that yet.
TEST_F(FairMutex, NewcomerDoesNotOvertakeAfterAnExpiry) {
    const client redis{server.url()};
    const mutex press{redis, "press", {.ttl = 60s, .fairness = fairness::strict}};
    const auto held = press.acquire();
    waiting_client next{server.url(), [](const client& own) { return mutex(own, "press"); }};
    ASSERT_TRUE(wait_until_subscribed(1));
    raw.del("lock:press");
    EXPECT_TRUE(press.try_acquire().empty());
    EXPECT_TRUE(next.is_granted_within(wake_timeout));
}

TEST_F(FairMutex, EveryThreadHasATicket) {
    const client redis{server.url()};
    const mutex press{redis, "press", {.fairness = fairness::strict}};
    auto held = press.acquire();
    std::vector<std::jthread> threads;
    for (int i = 0; i < 3; ++i)
        threads.emplace_back([&] { EXPECT_TRUE(press.acquire()); });
    EXPECT_TRUE(wait_until_subscribed(3));
    held.release();
}

class MixedQueue : public redis_fixture {
protected:
    using factory = std::function<acquirable(const client&)>;

    [[nodiscard]] static factory permits(std::int64_t weight) {
        return [weight](const client& own) { return semaphore(own, "calls", 4).weighted(weight); };
    }
    [[nodiscard]] static acquirable writer(const client& own) { return shared_mutex(own, "prices"); }
    [[nodiscard]] static acquirable reader(const client& own) { return shared_mutex(own, "prices").shared(); }

    waiting_client& enqueue(const factory& make) {
        const auto before = subscribed_waiters(raw);
        auto& waiter = waiters_.emplace_back(server.url(), make);
        EXPECT_TRUE(wait_until_subscribed(before + 1));
        return waiter;
    }

    /// Expects `rare` to be acquired while the `steady` clients reacquire their locks in a tight loop.
    void expect_no_starvation(const std::vector<factory>& steady, const factory& rare) {
        std::atomic<std::size_t> started{0};
        std::vector<std::jthread> threads;
        for (const auto& make : steady)
            threads.emplace_back([&](const std::stop_token& stop) {
                const client own{server.url()};
                const auto lock = make(own);
                for (++started; const auto held = lock.try_acquire_for(1h, stop);)
                    std::this_thread::sleep_for(5ms);  // Simulates work.
            });
        ASSERT_TRUE(eventually(generous_timeout, [&] { return started == steady.size(); }));
        for (int i = 0; i < 5; ++i)
            EXPECT_TRUE(rare(redis).try_acquire_for(generous_timeout));
    }

    client redis{server.url()};

private:
    std::list<waiting_client> waiters_;
};

TEST_F(MixedQueue, WeightedWaiterAcquiresInFifoOrder) {
    auto first_half = permits(2)(redis).acquire();
    auto second_half = permits(2)(redis).acquire();
    auto& heavy = enqueue(permits(3));
    auto& light = enqueue(permits(2));
    first_half.release();
    EXPECT_EQ(subscribed_waiters(raw), 2u) << "two are free, but the first waiter wants three";
    EXPECT_TRUE(permits(1)(redis).try_acquire().empty());
    second_half.release();
    ASSERT_TRUE(heavy.is_granted_within(wake_timeout));
    EXPECT_EQ(subscribed_waiters(raw), 1u);
    heavy.held.release();
    EXPECT_TRUE(light.is_granted_within(wake_timeout));
}

TEST_F(MixedQueue, ReleaseAdmitsAsManyWaitersAsFit) {
    auto all = permits(4)(redis).acquire();
    const std::array admitted{&enqueue(permits(1)), &enqueue(permits(2)), &enqueue(permits(1))};
    enqueue(permits(1));
    all.release();
    for (auto* const waiter : admitted)
        EXPECT_TRUE(waiter->is_granted_within(wake_timeout));
    EXPECT_EQ(subscribed_waiters(raw), 1u);
}

TEST_F(MixedQueue, CancelingAWeightedWaiterAdmitsTheNext) {
    const auto held = permits(1)(redis).acquire();
    auto& heavy = enqueue(permits(4));
    auto& light = enqueue(permits(1));
    heavy.give_up();
    EXPECT_TRUE(light.is_granted_within(wake_timeout));
}

TEST_F(MixedQueue, ReadersAndWritersTakeTurns) {
    auto held = writer(redis).acquire();
    const std::array first_readers{&enqueue(reader), &enqueue(reader)};
    auto& next_writer = enqueue(writer);
    auto& last_reader = enqueue(reader);
    held.release();
    for (auto* const waiter : first_readers)
        ASSERT_TRUE(waiter->is_granted_within(wake_timeout));
    EXPECT_EQ(subscribed_waiters(raw), 2u);
    for (auto* const waiter : first_readers)
        waiter->held.release();
    ASSERT_TRUE(next_writer.is_granted_within(wake_timeout));
    EXPECT_EQ(subscribed_waiters(raw), 1u);
    next_writer.held.release();
    EXPECT_TRUE(last_reader.is_granted_within(wake_timeout));
}

TEST_F(MixedQueue, WeightedWaiterDoesNotStarve) { expect_no_starvation(std::vector(8, permits(1)), permits(4)); }
TEST_F(MixedQueue, ReaderDoesNotStarve) { expect_no_starvation(std::vector<factory>(3, writer), reader); }
TEST_F(MixedQueue, WriterDoesNotStarve) { expect_no_starvation(std::vector<factory>(6, reader), writer); }

TEST_F(MixedQueue, MultiMutexDoesNotStarve) {
    std::vector<factory> steady;
    for (const auto* const name : {"a", "a", "b", "b", "c", "c"})
        steady.emplace_back([name](const client& own) { return mutex(own, name); });
    expect_no_starvation(steady, [](const client& own) { return multi_mutex(own, {"a", "b", "c"}); });
}

// std::lock() holds one lock while it tries the other. That could livelock, because each release hands the lock to a
// waiter.
TEST_F(MixedQueue, ScopedLocksInOppositeOrdersMakeProgressOnASlowNetwork) {
    tcp_proxy proxy{server.tcp()};
    proxy.delay_replies({5ms, 10ms});
    std::atomic<int> turns{0};
    std::vector<std::jthread> threads;
    for (int i = 0; i < 8; ++i)
        threads.emplace_back([&, i] {
            const client own{proxy.url() + "?command_timeout=20s&connect_timeout=20s"};
            lockable first{mutex{own, i % 2 == 0 ? "a" : "b"}}, second{mutex{own, i % 2 == 0 ? "b" : "a"}};
            for (int turn = 0; turn < 3; ++turn, ++turns)
                const std::scoped_lock both{first, second};
        });
    EXPECT_TRUE(eventually(30s, [&] { return turns == 8 * 3; })) << turns;
    proxy.pass();
}

}  // namespace
}  // namespace tranca::testing
