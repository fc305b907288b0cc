// Tests the local FIFO queue in which the threads of one client wait for a mutex. Only one of them waits on the server,
// but a server failure must reach them all.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class LocalQueue : public mutex_fixture {
protected:
    using threads = std::vector<std::unique_ptr<sleeping_thread>>;

    /// Starts `count` threads, waiting for each to join the queue before starting the next.
    template <class Body>
    void queue(threads& all, std::size_t count, Body body) {
        for (std::size_t i = 0; i < count; ++i) {
            all.push_back(std::make_unique<sleeping_thread>([i, body] { body(i); }));
            ASSERT_TRUE(all.back()->wait_until_blocked());
        }
    }

    /// Lets eight threads try to acquire simultaneously, and returns how many of them got an exception.
    [[nodiscard]] static int count_failures(const mutex& lock, milliseconds wait) {
        std::atomic<int> failed{0}, ready{0};
        {
            std::vector<std::jthread> all;
            for (int i = 0; i < 8; ++i)
                all.emplace_back([&] {
                    ++ready;
                    while (ready < 8)
                        std::this_thread::yield();
                    if (thrown_by([&] { return lock.try_acquire_for(wait); })) ++failed;
                });
        }
        return failed;
    }
};

TEST_F(LocalQueue, HasOnlyOneWaiterOnTheServer) {
    const auto lock = lock_with();
    occupy();
    std::atomic<int> granted{0};
    threads all;
    queue(all, 12, [&](std::size_t) {
        const auto held = lock.acquire();
        ++granted;
    });
    EXPECT_TRUE(throughout(300ms, [&] { return tickets_on(raw).size() <= 1; }));
    EXPECT_LE(server.foreign_connections(), 2);
    vacate();
    EXPECT_TRUE(eventually(10s, [&] { return granted == 12; }));
}

TEST_F(LocalQueue, GrantsInFifoOrder) {
    const auto lock = lock_with(with_ttl(60s));
    auto held = lock.acquire();
    std::vector<std::size_t> order;  // Protected by the lock under test.
    {
        threads all;
        queue(all, 8, [&](std::size_t i) {
            const auto mine = lock.acquire();
            order.push_back(i);
        });
        held.release();
    }
    EXPECT_THAT(order, ElementsAre(0, 1, 2, 3, 4, 5, 6, 7));
}

TEST_F(LocalQueue, NextHolderGetsItsOwnOptions) {
    auto plain = with_ttl(5s);
    plain.fencing = fencing::off;
    auto wanted = with_ttl(60s);
    wanted.label = "the second";
    const auto second = lock_with(wanted);
    const auto next = release_to_waiter(lock_with(plain).acquire(), second);
    ASSERT_TRUE(next);
    EXPECT_TRUE(next.fence());
    EXPECT_GT(next.safe_until() - clock::now(), 20s);
    EXPECT_EQ(second.inspect().label(), "the second");
}

// The attempt must not wait for the first thread's next retry, which is seconds away.
TEST_F(LocalQueue, AttemptReturnsInTimeWhileAnotherThreadSleeps) {
    const auto lock = lock_with();
    occupy();
    const waiter sleeping{lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    for (const auto wait : {0ms, 100ms})
        EXPECT_TRUE(takes_between(0ms, wait + wake_timeout, [&] { EXPECT_TRUE(lock.try_acquire_for(wait).empty()); }));
}

// The last reply to the sleeping thread says nothing about a server that froze afterwards.
TEST_F(LocalQueue, AttemptFailsOnAFrozenServerWhileAnotherThreadSleeps) {
    const client own{server.url() + short_timeouts};
    const mutex lock{own, "thing"};
    occupy();
    const waiter sleeping{lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto freeze = frozen(server);
    for (const auto wait : {0ms, 100ms})
        EXPECT_EQ(count_failures(lock, wait), 8) << wait.count() << " ms";
}

class LocalQueueTurns : public LocalQueue, public ::testing::WithParamInterface<fencing> {};
INSTANTIATE_TEST_SUITE_P(Mutex, LocalQueueTurns, ::testing::Values(fencing::on, fencing::off));

TEST_P(LocalQueueTurns, AreLimitedTo64SoOtherProcessesGetTheLock) {
    auto options = with_ttl(60s);
    options.fencing = GetParam();
    const auto lock = lock_with(options);
    std::atomic<std::uint64_t> turns{0};
    std::vector<std::jthread> greedy;
    for (int i = 0; i < 4; ++i)
        greedy.emplace_back([&](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
                const auto held = lock.acquire();
                ++turns;
                std::this_thread::sleep_for(200us);  // Simulates work.
            }
        });
    const auto other = simulated_process();
    ASSERT_TRUE(eventually(10s, [&] { return turns > 0; }));
    for (int round = 0; round < 10; ++round) {
        std::atomic<std::uint64_t> at_grant{0};
        sleeping_thread next{[&] {
            const auto held = other->lock.acquire();
            at_grant = turns.load();
        }};
        EXPECT_TRUE(eventually(10s, [&] { return next.done() || !tickets_on(raw).empty(); }));
        const auto at_sleep = turns.load();
        EXPECT_TRUE(next.done_within(20s));
        // One grant serves at most 65 local holders, and the greedy client may win one more grant before the waiter.
        EXPECT_LE(at_grant - std::min(at_grant.load(), at_sleep), 2u * 65);
    }
}

// A lost() callback may itself be waiting for the next thread in the queue.
TEST_F(LocalQueue, IsNotBlockedByALostLeaseOrItsCallback) {
    for (const bool is_renewed : {false, true}) {
        const auto lock = lock_with(is_renewed ? with_ttl(60s, 200ms) : with_ttl(1500ms, 0ms));
        const auto lost = lock.acquire();
        const waiter next{lock};
        ASSERT_TRUE(next.wait_until_blocked());
        std::atomic<bool> is_granted{false};
        const std::stop_callback listener{lost.lost(), [&] { is_granted = next.granted_within(10s); }};
        if (is_renewed) raw.del(lock_key);
        EXPECT_TRUE(eventually(20s, [&] { return is_granted.load(); }));
    }
}

// Only the first thread waits on the server, so the next one must replace it there.
TEST_F(LocalQueue, NextWaiterTakesOverIfTheFirstGivesUp) {
    const auto lock = lock_with();
    occupy();
    waiter first{lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    const waiter second{lock};
    ASSERT_TRUE(second.wait_until_blocked());
    first.stop.request_stop();
    EXPECT_TRUE(first.done_within(10s));
    ASSERT_TRUE(wait_until_subscribed(1));
    vacate();
    EXPECT_TRUE(second.granted_within(wake_timeout));
}

TEST_F(LocalQueue, IsEmptyInAForkedChild) {
    const auto lock = lock_with(with_ttl(60s));
    auto held = lock.acquire();
    waiter next{lock};
    ASSERT_TRUE(next.wait_until_blocked());
    child_process child{[&] {
        EXPECT_TRUE(lock.try_acquire().empty());
        EXPECT_TRUE((mutex{redis, "of the child"}.try_acquire()));
        EXPECT_TRUE(lock.try_acquire_for(20s));  // The child waits for its parent like any other process.
    }};
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_FALSE(next.is_done());
    held.release();
    ASSERT_TRUE(next.granted_within(10s));
    next.held.release();
    EXPECT_EQ(child.wait(20s), exited(0));
}

TEST_F(LocalQueue, EveryThreadFailsIfTheServerIsDownOrFrozen) {
    const client own{server.url() + short_timeouts};
    const mutex lock{own, "thing"};
    occupy();
    EXPECT_EQ(count_failures(lock, 0ms) + count_failures(lock, 100ms), 0) << "a busy lock is not an error";
    for (const auto& begin : {unreachable, frozen}) {
        const auto state = begin(server);
        for (const auto wait : {0ms, 100ms, 500ms})
            EXPECT_EQ(count_failures(lock, wait), 8) << wait.count() << " ms";
    }
}

TEST_F(LocalQueue, IsNotBlockedByAReleaseWithoutAReply) {
    const client own{server.url() + short_timeouts};
    const mutex lock{own, "thing", with_ttl(60s)};
    auto held = lock.acquire();
    auto freeze = frozen(server);
    EXPECT_EQ(held.release(), release_result::unknown);
    freeze.end();
    EXPECT_TRUE(lock.try_acquire_for(10s));
}

TEST_F(LocalQueue, DoesNotPassOnALockThatAnotherProcessTook) {
    const auto lock = lock_with(with_ttl(60s));
    auto first = lock.acquire();
    std::atomic<bool> is_granted{false};
    std::jthread second{[&](const std::stop_token& stop) { is_granted = !lock.try_acquire_for(60s, stop).empty(); }};
    EXPECT_TRUE(throughout(200ms, [&] { return !is_granted; }));
    const client theirs{server.url()};
    const mutex same{theirs, "thing"};
    EXPECT_TRUE(same.force_release());
    const auto held = same.acquire();
    EXPECT_EQ(first.release(), release_result::taken);
    EXPECT_TRUE(throughout(200ms, [&] { return !is_granted; }));
}

TEST_F(LocalQueue, SkipsAStalledThread) {
    const auto lock = lock_with(with_ttl(1s));
    occupy();
    waiter first{lock};
    ASSERT_TRUE(wait_until_subscribed(1) && first.wait_until_blocked());
    const auto stall = first.stalled();
    const waiter second{lock};
    ASSERT_TRUE(second.wait_until_blocked());
    vacate();
    EXPECT_TRUE(second.granted_within(generous_timeout));
}

// On a busy machine, the 100 ms window for passing the lease on locally may have closed. The stalled thread then gets
// the turn to wait on the server instead.
TEST_F(LocalQueue, ReclaimsALeasePassedToAStalledThread) {
    const auto lock = lock_with(with_ttl(1s));
    occupy();
    waiter first{lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    waiter second{lock};
    ASSERT_TRUE(second.wait_until_blocked());
    const auto stall = second.stalled();
    vacate();
    ASSERT_TRUE(first.granted_within(generous_timeout));
    first.held.release();
    EXPECT_TRUE(simulated_process()->lock.try_acquire_for(generous_timeout));
}

TEST_F(LocalQueue, ExtensionDoesNotProlongTheLocalHandOverWindow) {
    const auto lock = lock_with();
    auto held = lock.acquire();
    const auto first_owner = raw.get(lock_key);
    const waiter next{lock};
    EXPECT_TRUE(throughout(150ms, [&] { return held.extend(); }));
    held.release();
    ASSERT_TRUE(next.granted_within(generous_timeout));
    EXPECT_NE(raw.get(lock_key), first_owner) << "the lock should have been reacquired from the server";
}

}  // namespace
}  // namespace tranca::testing
