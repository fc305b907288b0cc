// Several threads that wait on one connection. The merge gate also runs these tests under ThreadSanitizer.
#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {
namespace {

class Waiting : public connection_fixture {
protected:
    struct stop_flag {
        [[nodiscard]] bool stop_requested() const { return is_set; }
        std::atomic<bool> is_set{false};
    };

    Waiting() {
        lock.acquire().release();
        inspect({"SET", lock.main_key(), "another program"});
    }
    ~Waiting() override { stop.is_set = true; }

    /// Starts a wait, and gives it the time to join the queue.
    template <class Wait>
    [[nodiscard]] static auto start(Wait wait) {
        auto result = in_background(wait);
        std::this_thread::sleep_for(100ms);
        return result;
    }

    /// Starts a wait that lasts until the end of the test, unless it acquires the lock or fails.
    void start_waiting(const px_lock& wanted) {
        waits.push_back(start([this, wanted] { return !wanted.try_acquire_for(1h, stop).empty(); }));
    }

    [[nodiscard]] px_lock rarely_polled(const std::string& name) const {
        lock_options options{1min};
        options.poll = options.max_poll = 1min;
        return px_lock{redis, name, options};
    }

    stop_flag stop;
    std::vector<checked_future<bool>> waits;
};
INSTANTIATE_FOR_EACH_CONNECTION(Waiting);

using WaitingWithReconnect = Waiting;
INSTANTIATE_FOR_CONNECTIONS_WITH(WaitingWithReconnect, can_reconnect);

TEST_P(Waiting, ConnectionsAreServedInOrderByAFifoLock) {
    auto held = fifo_lock{redis, "ordered", {1min}}.acquire();
    for (int i = 0; i < 5; ++i) {
        waits.push_back(start([this, i, own = connect_directly()] {
            return fifo_lock{*own, "ordered"}.acquire(stop).commit({{"APPEND", "order", i}}).size() == 1;
        }));
        ASSERT_TRUE(eventually(generous_timeout, [&] {
            return inspect({"ZCARD", "lock:ordered:{lock:ordered}:waiters"}) == i + 1;
        }));
    }
    std::this_thread::sleep_for(2s);  // Outlasts a ticket that is not renewed.
    held.release();
    for (auto& each : waits)
        EXPECT_TRUE(each.get());
    EXPECT_EQ(inspect({"GET", "order"}), "01234");
}

TEST_P(Waiting, ThreadsAreServedInOrderAndPollAsOne) {
    for (int i = 0; i < 8; ++i)
        waits.push_back(start([this, i] { return lock.acquire().commit({{"APPEND", "order", i}}).size() == 1; }));
    std::this_thread::sleep_for(2s);
    proxy.forget_commands();
    std::this_thread::sleep_for(2s);
    EXPECT_THAT(proxy.commands("SET"), AllOf(::testing::Ge(82U), ::testing::Le(201U))) << "one every 10 to 20 ms";
    inspect({"DEL", lock.main_key()});
    waits.clear();
    EXPECT_EQ(inspect({"GET", "order"}), "01234567");
}

TEST_P(Waiting, ThreadIsWokenByAReleaseOrCommitOfItsConnection) {
    const auto lazy = rarely_polled("lazy");
    const std::vector<std::function<void(guard&)>> ways{[](guard& held) { held.release(); },
                                                        [&](guard& held) { lazy.release(held.detach()); },
                                                        [](guard& held) {
                                                            held.commit({{"INCR", "done"}});
                                                        }};
    for (const auto& give_up : ways) {
        auto held = multi_lock{redis, {"another", "lazy"}}.acquire();
        start_waiting(lazy);
        held = {};
        EXPECT_EQ(waits.back().wait_for(500ms), std::future_status::ready);
        EXPECT_TRUE(waits.back().get());
        held = lazy.acquire();
        start_waiting(lazy);
        give_up(held);
        EXPECT_EQ(waits.back().wait_for(500ms), std::future_status::ready);
        EXPECT_TRUE(waits.back().get());
    }
}

TEST_P(Waiting, SecondThreadMakesNoAttemptWhenTheFirstGetsTheLock) {
    const auto lazy = rarely_polled("lazy");
    auto held = lazy.acquire();
    auto front = start([&] { return lazy.acquire(); });
    start_waiting(lazy);
    proxy.delay_replies(100ms, "SET");  // A release that is answered after the grant would wake the second thread.
    held.release();
    held = front.get();
    std::this_thread::sleep_for(200ms);
    EXPECT_THAT(proxy.commands().back().text(), HasSubstr(held.owner_token())) << "nothing has followed the grant";
}

TEST_P(Waiting, ThreadsThatLoopLeaveTurnsToAnotherConnection) {
    inspect({"DEL", lock.main_key()});
    const auto loop = [&] {
        while (const auto held = lock.try_acquire_for(1h, stop))
            std::this_thread::sleep_for(20ms);
        return true;
    };
    for (int i = 0; i < 3; ++i)
        waits.push_back(start(loop));
    const auto other = connect_directly();
    EXPECT_FALSE(px_lock(*other, "thing").try_acquire_for(30s).empty());
}

TEST_P(Waiting, ParkedThreadMakesAnAttemptAtItsDeadline) {
    const auto lazy = rarely_polled("thing");
    start_waiting(lazy);
    proxy.forget_commands();
    EXPECT_TRUE(takes_between(300ms, 500ms, [&] { EXPECT_TRUE(lazy.try_acquire_for(300ms).empty()); }));
    EXPECT_EQ(proxy.commands("SET"), 2U) << "the first and the last";
    auto parked = start([&] { return lazy.try_acquire_for(300ms); });
    inspect({"DEL", lock.main_key()});
    EXPECT_FALSE(parked.get().empty());
}

TEST_P(Waiting, ParkedThreadCanBeCanceled) {
    start_waiting(lock);
    stop_flag own;
    auto parked = start([&] { return lock.acquire(own); });
    own.is_set = true;
    EXPECT_EQ(parked.wait_for(200ms), std::future_status::ready);
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return parked.get(); }));
}

TEST_P(Waiting, NewThreadFailsFastWhileParkedOnesSurviveAnOutage) {
    for (int i = 0; i < 3; ++i)
        start_waiting(lock);
    auto outage = disk_error(server);
    std::this_thread::sleep_for(3s);
    EXPECT_TRUE(takes_between(
        0ms, timeout, [&] { EXPECT_TRUE(fails_with(errc::misconf, [&] { return lock.try_acquire_for(1min); })); }));
    outage.end();
    inspect({"DEL", lock.main_key()});
    for (auto& each : waits)
        EXPECT_TRUE(each.get());
}

TEST_P(Waiting, ParkedThreadSurvivesAnOutageInWhichItMakesItsFirstAttempt) {
    auto front = start([&] { return lock.try_acquire_for(3s); });
    start_waiting(lock);
    auto outage = disk_error(server);
    EXPECT_TRUE(fails_with(errc::misconf, [&] { return front.get(); }));
    std::this_thread::sleep_for(200ms);
    outage.end();
    inspect({"DEL", lock.main_key()});
    EXPECT_TRUE(waits.back().get());
}

TEST_P(WaitingWithReconnect, SurvivesALoadBalancerThatAnswersInHttp) {
    const fifo_lock ordered{redis, "ordered", {1min}};
    inspect({"SET", ordered.main_key(), "another program"});
    waits.push_back(start([this, ordered] { return !ordered.try_acquire_for(1h, stop).empty(); }));
    for (int i = 0; i < 3; ++i)
        start_waiting(lock);

    const fake_server balancer{always(http_503, ending::close)};
    proxy.redirect(balancer.where());
    proxy.reset_connections();
    std::this_thread::sleep_for(3s);
    EXPECT_GT(balancer.connections_seen(), 0U);
    proxy.redirect(server.tcp());
    inspect({"DEL", lock.main_key(), ordered.main_key()});
    for (auto& each : waits)
        EXPECT_TRUE(each.get());
}

TEST_P(Waiting, ParkedThreadsEndAtAPermanentError) {
    for (int i = 0; i < 3; ++i)
        start_waiting(lock);
    server.checked_command({"ACL", "SETUSER", "default", "-set"});
    for (auto& each : waits)
        EXPECT_TRUE(fails_with(errc::no_permission, [&] { return each.get(); }));
}

// "Calls during an outage" in docs/limits.md allows two timeouts after the deadline, and redis-plus-plus adds a login.
// Waiting for a context would add more, so the first thread must not poll.
TEST_P(WaitingWithReconnect, ParkedThreadThrowsSoonAfterItsDeadlineIfRedisIsSilent) {
    const auto lazy = rarely_polled("thing");
    start_waiting(lazy);
    auto parked = start([&] { return lazy.try_acquire_for(500ms); });
    const auto stall = frozen(server);
    EXPECT_EQ(parked.wait_for(500ms + 3 * timeout + 500ms), std::future_status::ready);
    EXPECT_TRUE(error_of([&] { return parked.get(); }).temporary());
}

// The first thread hangs in the application's function, which no timeout of the library ends.
using WaitingBehindAStalledThread = library_fixture;

TEST_F(WaitingBehindAStalledThread, TakesAboutASecond) {
    std::promise<void> resume;
    std::atomic<std::thread::id> to_stall{};
    const auto run = [&, resumed = resume.get_future().share()](const auto& command, std::string_view) {
        if (to_stall.load() == std::this_thread::get_id()) resumed.wait();
        return redis.pipeline({command}).front();
    };
    const px_lock lock{connection{function_adapter(run, delivery::at_most_once, thread_safety::thread_safe)}, "thing"};
    raw.checked_command({"SET", lock.main_key(), "another program", "PX", "500"});
    const joining_thread first{[&] { lock.acquire().release(); }};
    std::this_thread::sleep_for(100ms);
    to_stall = first.get_id();
    EXPECT_TRUE(takes_between(300ms, 2'500ms, [&] { EXPECT_FALSE(lock.try_acquire_for(1min).empty()); }));
    resume.set_value();
}

using WaitingInAForkedChild = library_fixture;

TEST_F(WaitingInAForkedChild, IsNotParkedBehindTheThreadsOfItsParent) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const px_lock lock{redis, "thing"};
    auto held = lock.acquire();
    const joining_thread waiter{[&] { lock.acquire().release(); }};
    std::this_thread::sleep_for(100ms);
    child_process child{[&] { EXPECT_TRUE(takes_between(0ms, 700ms, [&] { lock.acquire().release(); })); }};
    std::this_thread::sleep_for(200ms);
    held.release();
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

}  // namespace
}  // namespace tranca::testing
