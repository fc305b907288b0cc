// Waiters beyond client_options::max_queued_waiters stay in the client.
#include "managed/support/event_loop.hpp"
#include "managed/support/script_calls.hpp"
#include "support/sleeping_thread.hpp"

namespace tranca::testing {
namespace {

class ManyWaiters : public redis_fixture {
protected:
    /// Starts waiters with consecutive numbers, each of which releases at once.
    void start(const acquirable& lock, int count, milliseconds wait = milliseconds::max()) {
        for (int i = 0; i < count; ++i) {
            const auto done = [this, number = started++](const std::exception_ptr& failure, async::guard permit) {
                ++finished;
                if (failure) ++failed;
                if (permit) served.push_back(number);
            };
            async::acquire(lock, wait, loop.executor(), done, stop.get_token());
        }
    }
    [[nodiscard]] bool all_finish_within(milliseconds limit) {
        return loop.run_until(limit, [&] { return finished == started; });
    }

    int started = 0, finished = 0, failed = 0;
    std::vector<int> served;
    event_loop loop;
    std::stop_source stop;
    tcp_proxy proxy{server.tcp()};
    client redis{proxy.url() + short_timeouts, {.max_queued_waiters = 2}};
    const semaphore permits{redis, "thing", 1};
    guard held = permits.acquire();
};

TEST_F(ManyWaiters, KeepAFewHundredTicketsByDefault) {
    const client other{server.url()};
    start(semaphore{other, "thing", 1}, 1'000);
    ASSERT_TRUE(wait_until_queued(256));
    std::this_thread::sleep_for(12s);
    EXPECT_EQ(tickets_on(raw).size(), 256U);
    held.release();
    ASSERT_TRUE(all_finish_within(60s));
    EXPECT_EQ(served.size(), 1'000U);
}

TEST_F(ManyWaiters, AreServedInOrderWithoutStarvingAnotherClient) {
    start(permits, 3);
    start(semaphore{redis, "thing", 1, {.label = "another handle"}}, 3);
    ASSERT_TRUE(wait_until_queued(2));
    const client other{server.url()};
    start(semaphore{other, "thing", 1}, 1);
    ASSERT_TRUE(wait_until_queued(3));
    held.release();
    ASSERT_TRUE(all_finish_within(generous_timeout));
    EXPECT_THAT(served, ElementsAre(0, 1, 6, 2, 3, 4, 5));
}

TEST_F(ManyWaiters, DoNotDelaySingleAttemptsUpgradesOrOtherLocks) {
    const shared_mutex prices{redis, "prices"};
    auto reading = prices.shared().acquire();
    for (int pair = 0; pair < 5; ++pair) {
        start(prices, 1);
        start(prices.shared(), 1);
    }
    ASSERT_TRUE(wait_until_queued(2));
    EXPECT_TRUE(takes_between(0ms, 200ms, [&] {
        EXPECT_TRUE(prices.try_acquire().empty());
        EXPECT_TRUE(semaphore(redis, "other", 1).try_acquire_for(5s));
        EXPECT_EQ(prices.try_upgrade_for(reading, 5s), upgrade_result::upgraded);
    }));
    reading.release();
    ASSERT_TRUE(all_finish_within(generous_timeout));
    EXPECT_THAT(served, ElementsAre(0, 1, 2, 3, 4, 5, 6, 7, 8, 9));
}

TEST_F(ManyWaiters, TimeOutAndAreCanceledWithoutRequests) {
    start(permits, 100);
    ASSERT_TRUE(wait_until_subscribed(2));
    proxy.forget_commands();
    start(permits, 100, 11s);
    EXPECT_TRUE(takes_between(10s, 12s, [&] { EXPECT_TRUE(loop.run_until(20s, [&] { return finished == 100; })); }));
    stop.request_stop();
    ASSERT_TRUE(all_finish_within(1s));
    EXPECT_EQ(failed, 0);
    EXPECT_THAT(tickets_on(raw), IsEmpty());
    EXPECT_LT(proxy.commands().size(), 30U);
}

TEST_F(ManyWaiters, SendLittleIfTheyShareADeadline) {
    start(permits, 5'000, 1s);
    ASSERT_TRUE(wait_until_subscribed(16));
    proxy.forget_commands();
    ASSERT_TRUE(all_finish_within(2s));
    EXPECT_EQ(failed, 0);
    EXPECT_LT(proxy.commands().size(), 1'000U);
}

// The other client's workers keep the server's queue longer than the time that FIFO admission would leave to a waiter.
TEST_F(ManyWaiters, GetAShareOfThePermitsIfMostOfThemTimeOut) {
    held.release();
    const client other{server.url()};
    std::vector<std::jthread> workers;
    for (int i = 0; i < 8; ++i) {
        workers.emplace_back([&](const std::stop_token& end) {
            while (const auto permit = semaphore{other, "thing", 1}.try_acquire_for(1h, end))
                std::this_thread::sleep_for(1s);
        });
    }
    const auto offer_load = [&](int seconds) {
        for (int i = 0; i < seconds; ++i) {
            start(permits, 5, 12s);
            static_cast<void>(loop.run_until(1s, [] { return false; }));
        }
    };
    offer_load(30);
    served.clear();
    offer_load(40);
    EXPECT_GE(served.size(), 3U);
    stop.request_stop();
    ASSERT_TRUE(all_finish_within(generous_timeout));
}

TEST_F(ManyWaiters, ThatReadWithShortTimeoutsJoinTheSamePhase) {
    const client other{server.url()};
    const shared_mutex theirs{other, "prices"};
    auto writing = theirs.acquire();
    start(shared_mutex{redis, "prices"}.shared(), 16, 3s);
    ASSERT_TRUE(wait_until_queued(16));
    const std::jthread next_writer{[&](const std::stop_token& end) {
        const auto lasting = theirs.try_acquire_for(1h, end);
        std::this_thread::sleep_for(4s);
    }};
    ASSERT_TRUE(wait_until_queued(17));
    writing.release();
    ASSERT_TRUE(all_finish_within(generous_timeout));
    EXPECT_EQ(served.size(), 16U);
}

TEST_F(ManyWaiters, OfDifferentWeightsAllQueueBelowTheBound) {
    const client other{server.url(), {.max_queued_waiters = 8}};
    const semaphore large{other, "large", 5};
    const auto all = large.weighted(5).acquire();
    start(large.weighted(2), 1);
    start(large, 7);
    EXPECT_TRUE(wait_until_queued(8));
}

TEST_F(ManyWaiters, WithShortTimeoutsAreNotHeldBackByLongWaits) {
    start(permits, 10);
    start(permits, 20, 5s);
    EXPECT_TRUE(wait_until_queued(2 + 16));
}

TEST_F(ManyWaiters, ThatAreTooHeavyDoNotBlockLightOnes) {
    const semaphore large{redis, "large", 5};
    auto all = large.weighted(5).acquire();
    start(large.weighted(4), 10);
    ASSERT_TRUE(wait_until_queued(2));
    large.set_limit(2);
    all.release();
    EXPECT_TRUE(large.try_acquire_for(20s));
}

TEST_F(ManyWaiters, AreNotToldThatAFreeLockIsBusy) {
    proxy.delay_replies(100ms);
    start(semaphore{redis, "plenty", 100}, 40, 50ms);
    ASSERT_TRUE(all_finish_within(generous_timeout));
    EXPECT_EQ(served.size(), 40U);
}

TEST_F(ManyWaiters, SurviveAnOutageOrReportItAtTheirDeadline) {
    start(permits, 10);
    ASSERT_TRUE(wait_until_subscribed(2));
    auto outage = unreachable(server);
    EXPECT_TRUE(error_of([&] { return permits.try_acquire_for(5s); }).temporary());
    outage.end();
    ASSERT_TRUE(all_finish_within(generous_timeout));
    EXPECT_EQ(served.size(), 10U);
}

TEST_F(ManyWaiters, DoNotFloodAFailingServerAtTheirDeadline) {
    const fake_server loading_server{always_error("LOADING the dataset")};
    start(permits, 1'000, 5s);
    start(permits, 1'000, 11s);
    ASSERT_TRUE(wait_until_subscribed(16 + 2));
    proxy.redirect(loading_server.where());
    proxy.reset_connections();
    ASSERT_TRUE(all_finish_within(13s));
    EXPECT_EQ(failed, 2'000);
    EXPECT_LT(proxy.commands(script_call(scripts::semaphore_acquire)), 1'000U);
}

TEST_F(ManyWaiters, FailTogetherIfTheServerWasNeverReached) {
    const full_listener unresponsive;
    const client other{unresponsive.where().url() + short_timeouts, {.max_queued_waiters = 2}};
    start(semaphore{other, "thing", 1}, 100);
    ASSERT_TRUE(all_finish_within(3s));
    EXPECT_EQ(failed, 100);
}

TEST_F(ManyWaiters, EndWithTheirClient) {
    start(permits, 10);
    ASSERT_TRUE(wait_until_queued(2));
    redis = client{server.url()};
    ASSERT_TRUE(all_finish_within(1s));
    EXPECT_EQ(failed, 10);
}

TEST_F(ManyWaiters, OvertakeAStalledThread) {
    const client other{server.url(), {.max_queued_waiters = 1}};
    const semaphore same{other, "thing", 1};
    sleeping_thread first{[&] { EXPECT_TRUE(same.acquire()); }};
    ASSERT_TRUE(wait_until_subscribed(1));
    ASSERT_TRUE(first.wait_until_blocked());
    const auto stall = first.stalled();
    start(same, 3);
    held.release();
    ASSERT_TRUE(all_finish_within(12s));
    EXPECT_EQ(served.size(), 3U);
}

TEST_F(ManyWaiters, DoNotCountInAForkedChild) {
    start(permits, 10);
    ASSERT_TRUE(wait_until_subscribed(2));
    std::this_thread::sleep_for(200ms);
    child_process child{[&] { EXPECT_TRUE(permits.try_acquire_for(generous_timeout)); }};
    EXPECT_TRUE(wait_until_queued(3));
    held.release();
    EXPECT_TRUE(all_finish_within(generous_timeout));
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

}  // namespace
}  // namespace tranca::testing
