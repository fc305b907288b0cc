// Tests tranca::managed::async: where completions run, cleanup after cancellation, and nonblocking release.
#include "managed/support/event_loop.hpp"
#include "managed/support/script_calls.hpp"

namespace tranca::testing {
namespace {

class Async : public redis_fixture {
protected:
    /// The result of one asynchronous acquire.
    struct outcome {
        int completions = 0;
        std::exception_ptr failure{};
        async::guard held{};
    };

    void acquire(const acquirable& what, milliseconds wait, outcome& into, std::stop_token stop = {}) {
        async::acquire(
            what, wait, events.executor(),
            [&into](std::exception_ptr failure, async::guard held) {
                ++into.completions;
                into.failure = std::move(failure);
                into.held = std::move(held);
            },
            std::move(stop));
    }
    [[nodiscard]] bool completes(const outcome& one) {
        return events.run_until(10s, [&] { return one.completions > 0; });
    }

    event_loop events;
    std::optional<client> redis{server.url()};
    const mutex lock{*redis, "thing"};
};

TEST_F(Async, CompletesOnTheEventLoopWithAGuard) {
    const auto here = std::this_thread::get_id();
    std::thread::id where;
    async::guard mine;
    async::acquire(lock, 5s, events.executor(), [&](const std::exception_ptr&, async::guard held) {
        where = std::this_thread::get_id();
        mine = std::move(held);
    });
    EXPECT_TRUE(events.run_until(10s, [&] { return where != std::thread::id{}; }));
    EXPECT_EQ(where, here);
    EXPECT_TRUE(mine);
    EXPECT_GT(mine.fence().value(), 0u);
    EXPECT_EQ(raw.exists("lock:thing"), 1);
}

// The next local holder inherits the owner token, so a second release would end that holder's lease.
TEST_F(Async, AGuardMayBeReleasedByTwoThreadsAtOnce) {
    critical_section section{server};
    std::atomic<bool> is_over{false};
    std::vector<std::jthread> others;
    for (int i = 0; i < 3; ++i)
        others.emplace_back([&] {
            while (!is_over) {
                const auto held = lock.acquire();
                section.enter_and_leave();
            }
        });
    for (int i = 0; i < 300; ++i) {
        async::guard held{lock.acquire()};
        const std::jthread other{[&] { held.release(); }};
        held.release();
    }
    is_over = true;
    others.clear();
}

TEST_F(Async, ReleaseSucceedsIfTheExecutorThrows) {
    const auto gone = [](const std::function<void()>&) { throw std::runtime_error{"the event loop is gone"}; };
    async::guard held{lock.acquire()};
    for (int i = 0; i < 2; ++i)
        held.release(gone, [](release_result) { ADD_FAILURE(); });
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));
}

TEST_F(Async, CanBeAwaitedByAnyCoroutine) {
    std::optional<std::uint64_t> first, second;
    const auto use = [this](std::optional<std::uint64_t>& fence) -> background {
        const async::guard held = co_await async::acquire(lock, 5s, events.executor());
        fence = held.fence();
    };
    use(first);
    use(second);
    EXPECT_TRUE(events.run_until(10s, [&] { return first && second; }));
    EXPECT_LT(first.value(), second.value());
}

TEST_F(Async, ServesThreadsAndCoroutinesInOneQueue) {
    guard held = lock.acquire();
    outcome coroutine;
    acquire(lock, 20s, coroutine);
    EXPECT_TRUE(throughout(50ms, [&] { return events.run() == 0; }));
    held.release();
    ASSERT_TRUE(completes(coroutine));
    ASSERT_TRUE(coroutine.held);
    std::jthread thread{[&] { held = lock.acquire(); }};
    EXPECT_TRUE(throughout(50ms, [&] { return held.is_released(); }));
    coroutine.held.release();
    thread.join();
    EXPECT_TRUE(held);
}

TEST_F(Async, AThousandContendingCoroutinesShareAConnection) {
    constexpr int count = 1'000;
    int served = 0;
    const mutex other_lock{*redis, "other"};
    critical_section section{server};
    const auto use = [&]() -> background {
        const async::guard held = co_await async::acquire(lock, 60s, events.executor());
        EXPECT_TRUE(held);
        const auto entry = section.enter();
        static_cast<void>(co_await async::acquire(other_lock, 0ms, events.executor()));  // Suspends for one round trip.
        section.leave(entry);
        ++served;
    };
    for (int i = 0; i < count; ++i)
        use();
    EXPECT_TRUE(events.run_until(60s, [&] { return served == count; }));
    EXPECT_LE(server.foreign_connections(), 2) << "one for requests, one for notifications";
}

// Whenever the stop request arrives, it must leave neither a held lock nor a ticket on the server.
TEST_F(Async, CancellationAtAnyTimeLeavesNothing) {
    const client other{server.url()};
    std::minstd_rand random{1};
    for (int round = 0; round < 100; ++round) {
        guard theirs;
        if (round % 2 == 0) theirs = mutex{other, "thing"}.acquire();
        outcome one;
        std::stop_source stop;
        acquire(lock, 60s, one, stop.get_token());
        std::this_thread::sleep_for(std::chrono::microseconds{random() % 3'000});
        if (round % 4 == 0) theirs.release();
        stop.request_stop();
        ASSERT_TRUE(completes(one)) << round;
        ASSERT_FALSE(one.failure) << round;
        one.held.release();
        theirs.release();
        ASSERT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; })) << round;
        ASSERT_EQ(one.completions, 1) << round;
    }
    EXPECT_TRUE(wait_until_queued(0));
    EXPECT_TRUE(lock.try_acquire_for(1s));
}

// A leftover ticket would make the server grant the lock to a waiter that no longer exists.
TEST_F(Async, CancellationBeforeTheReplyLeavesNoTicket) {
    const client other{server.url()};
    for (int round = 0; round < 5; ++round) {
        guard theirs = mutex{other, "thing"}.acquire();
        outcome one;
        std::stop_source stop;
        raw.checked_command({"CLIENT", "PAUSE", "30", "ALL"});
        acquire(lock, 60s, one, stop.get_token());
        ASSERT_TRUE(throughout(10ms, [&] { return events.run() == 0; }));
        stop.request_stop();
        ASSERT_TRUE(completes(one));
        EXPECT_TRUE(one.held.empty());
        EXPECT_TRUE(wait_until_queued(0));
        theirs.release();
        EXPECT_TRUE(lock.try_acquire());
    }
}

// The server grants the lock after the stop request, and the release pipelined behind the acquire frees it.
TEST_F(Async, CancellationBeforeTheServerReadsTheRequestLeavesNothing) {
    tcp_proxy proxy{server.tcp()};
    const client slow{proxy.url()};
    static_cast<void>(mutex{slow, "other"}.acquire());  // Completes the one-time permission check.
    guard theirs = lock.acquire();
    proxy.forget_commands();
    const auto requests = proxy.hold(script_call(scripts::mutex_acquire));
    outcome one;
    std::stop_source stop;
    acquire(mutex{slow, "thing"}, 60s, one, stop.get_token());
    ASSERT_TRUE(proxy.wait_until_held(10s, requests));
    stop.request_stop();
    ASSERT_TRUE(completes(one));
    theirs.release();
    proxy.forward_held(requests);
    EXPECT_TRUE(eventually(5s, [&] { return proxy.commands(script_call(scripts::mutex_release)) > 0; }));
    EXPECT_TRUE(mutex(slow, "thing").try_acquire());
}

TEST_F(Async, ThrowingCompletionDoesNotDropTheOthers) {
    int completions = 0;
    for (int i = 0; i < 5; ++i)
        async::acquire(mutex{*redis, std::to_string(i)}, 5s, events.executor(),
                       [&](const std::exception_ptr&, const async::guard&) {
                           if (++completions == 1) throw std::runtime_error{"thrown by the completion"};
                       });
    int failures = 0;
    EXPECT_TRUE(eventually(10s, [&] {
        try {
            events.run();
        } catch (const std::runtime_error&) {
            ++failures;
        }
        return completions == 5;
    }));
    EXPECT_EQ(failures, 1);
}

TEST_F(Async, GuardDestructorDoesNotWaitForAFrozenServer) {
    const client patient{server.url() + "?command_timeout=60s"};
    outcome one;
    acquire(mutex{patient, "thing", {.ttl = 60s}}, 5s, one);
    ASSERT_TRUE(completes(one));
    {
        const auto freeze = frozen(server);
        const stopwatch ending;
        one.held = {};
        EXPECT_LT(ending.elapsed(), 5s) << "waiting for the reply would take a minute";
    }
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));
}

TEST_F(Async, ReportsTheReleaseResult) {
    outcome one;
    acquire(lock, 5s, one);
    ASSERT_TRUE(completes(one));
    std::vector<release_result> results;
    const auto note = [&](release_result result) { results.push_back(result); };
    one.held.release(events.executor(), note);
    one.held.release(events.executor(), note);
    EXPECT_TRUE(events.run_until(5s, [&] { return results.size() == 2; }));
    EXPECT_THAT(results, ::testing::UnorderedElementsAre(release_result::released, release_result::not_held));
}

// A program's locks must be free by the time main() returns.
TEST_F(Async, ClientDestructorSendsPendingReleases) {
    for (int i = 0; i < 20; ++i) {
        std::vector<outcome> all(10);
        std::optional<client> own{server.url()};
        for (std::size_t j = 0; j < all.size(); ++j)
            acquire(mutex{*own, std::to_string(j)}, 5s, all[j]);
        for (const auto& each : all)
            ASSERT_TRUE(completes(each));
        all.clear();
        own.reset();
        for (int j = 0; j < 10; ++j)
            ASSERT_EQ(raw.exists("lock:" + std::to_string(j)), 0);
    }
}

TEST_F(Async, ReleasesTheGrantIfTheEventLoopWasDestroyed) {
    auto gone = std::make_unique<event_loop>();
    async::acquire(lock, 5s, gone->executor(), [](const std::exception_ptr&, const async::guard&) { FAIL(); });
    gone.reset();
    EXPECT_TRUE(eventually(
        5s, [&] { return raw.exists(helper_key("lock:thing", "fences")) == 1 && raw.exists("lock:thing") == 0; }));
}

}  // namespace
}  // namespace tranca::testing
