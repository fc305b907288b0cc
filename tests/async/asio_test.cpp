// Locks with Asio: completion tokens, and what cancellation reaches.
#include <tranca/asio.hpp>

#include <asio/experimental/awaitable_operators.hpp>

namespace tranca::testing {
namespace {

using namespace asio::experimental::awaitable_operators;
using asio::awaitable;
using asio::use_awaitable;

class Asio : public redis_fixture {
protected:
    /// Runs a coroutine to its end, and throws what it throws.
    void run(awaitable<void> body) {
        std::exception_ptr failure;
        asio::co_spawn(loop, std::move(body), [&](std::exception_ptr thrown) { failure = std::move(thrown); });
        loop.run();
        loop.restart();
        if (failure) std::rethrow_exception(failure);
    }

    static awaitable<void> pause(std::chrono::milliseconds time) {
        asio::steady_timer timer{co_await asio::this_coro::executor, time};
        co_await timer.async_wait(use_awaitable);
    }

    const client redis{server.url()};
    asio::io_context loop{1};
    const mutex lock{redis, "thing"};
};

TEST_F(Asio, TakesAnyCompletionToken) {
    run([&]() -> awaitable<void> {
        const async::guard held = co_await async_acquire(lock, 5s, use_awaitable);
        EXPECT_TRUE(held);
    }());
    std::optional<std::uint64_t> fence;
    async_acquire(lock, 5s, [&](const std::exception_ptr& failure, const async::guard& held) {
        EXPECT_FALSE(failure);
        fence = held.fence();
    });
    EXPECT_TRUE(eventually(5s, [&] { return fence.has_value(); }));  // without an executor: the system's
    EXPECT_TRUE(async_acquire(lock, 5s, asio::use_future).get());
}

TEST_F(Asio, RunsABodyWhileTheLockIsHeld) {
    run([&]() -> awaitable<void> {
        const bool done = co_await with(lock, 5s, [&](async::guard& held) -> awaitable<void> {
            co_await pause(1ms);
            EXPECT_TRUE(held);
            EXPECT_EQ(raw.exists("lock:thing"), 1);
        });
        EXPECT_TRUE(done);
    }());
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));
    raw.must({"SET", "lock:thing", "theirs"});
    run([&]() -> awaitable<void> {
        const bool done = co_await with(lock, 10ms, [](async::guard&) -> awaitable<void> {
            ADD_FAILURE() << "it is taken";
            co_return;
        });
        EXPECT_FALSE(done);
    }());
}

TEST_F(Asio, PassesOnWhatTheBodyThrows) {
    EXPECT_THROW(run([&]() -> awaitable<void> {
                     co_await with(lock, 5s, [](async::guard&) -> awaitable<void> {
                         co_await pause(1ms);
                         throw std::runtime_error{"no paper"};
                     });
                 }()),
                 std::runtime_error);
}

TEST_F(Asio, ALossCancelsTheBodyBeforeTheKeyCanExpire) {
    const mutex brief{redis, "brief", {.lease = {.ttl = 3s}}};
    const stopwatch since_start;
    EXPECT_THROW(run([&]() -> awaitable<void> {
                     co_await with(brief, 5s, [&](async::guard&) -> awaitable<void> {
                         server.freeze();
                         co_await pause(60s);
                     });
                 }()),
                 lease_lost);
    EXPECT_LT(since_start.elapsed(), 3s);
    server.resume();
}

TEST_F(Asio, AnOuterCancellationReachesTheBodyAndTheWait) {
    run([&]() -> awaitable<void> {
        bool is_cancelled = false;
        const auto body = [&](async::guard&) -> awaitable<void> {
            try {
                co_await pause(60s);
            } catch (const std::system_error&) {
                is_cancelled = true;
                throw;
            }
        };
        co_await (with(lock, 5s, body) || pause(50ms));
        EXPECT_TRUE(is_cancelled);
    }());
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));

    raw.must({"SET", "lock:thing", "theirs", "PX", "60000"});
    run([&]() -> awaitable<void> {
        for (int i = 0; i < 30; ++i)
            co_await (async_acquire(lock, 60s, use_awaitable) || pause(std::chrono::milliseconds{i % 7}));
    }());
    EXPECT_TRUE(asleep(0));
    raw.del("lock:thing");
    EXPECT_TRUE(lock.try_acquire_for(1s));
}

// A server that ends: its connections still wait for locks.
TEST_F(Asio, ALoopMayBeDestroyedWhileItsCoroutinesWait) {
    const client other{server.url()};
    guard theirs = mutex{other, "thing"}.acquire();
    for (int i = 0; i < 20; ++i) {
        asio::io_context brief{1};
        const auto wait = [&]() -> awaitable<void> {
            asio::steady_timer of_this_loop{co_await asio::this_coro::executor};
            co_await with(lock, 60s, [](async::guard&) -> awaitable<void> { co_return; });
        };
        asio::co_spawn(brief, wait(), asio::detached);
        brief.run_for(std::chrono::milliseconds{i});
    }
    theirs.release();
    EXPECT_TRUE(lock.try_acquire_for(10s));
}

// On a strand that several threads serve.
TEST_F(Asio, ALossEndsEveryBodyOnSeveralThreads) {
    const mutex_options brief{.lease = {.ttl = 60ms, .renew_every = 0ms, .margin = 40ms}};
    std::atomic<int> lost = 0;
    constexpr int count = 24;
    const auto work = [&](int i) -> awaitable<void> {
        const mutex own{redis, std::to_string(i), brief};
        for (int round = 0; round < 20; ++round)
            try {
                co_await with(own, 5s, [&](async::guard&) -> awaitable<void> { co_await pause(60s); });
            } catch (const lease_lost&) {
                ++lost;
            } catch (const error& failure) {  // a busy machine: the lease was over when the reply came
                EXPECT_EQ(failure.reason(), errc::timeout) << failure.what();
                --round;
            }
    };
    for (int i = 0; i < count; ++i)
        asio::co_spawn(asio::make_strand(loop), work(i), asio::detached);
    {
        std::vector<std::jthread> threads(3);
        for (auto& each : threads)
            each = std::jthread{[&] { loop.run_for(30s); }};
    }
    EXPECT_EQ(lost, count * 20);
}

TEST_F(Asio, ALoopMayBeDestroyedWhileACompletionArrives) {
    std::minstd_rand random{1};
    for (int i = 0; i < 500; ++i) {
        asio::io_context brief{1};
        const auto use = [&]() -> awaitable<void> {
            const async::guard held = co_await async_acquire(lock, 5s, use_awaitable);
        };
        asio::co_spawn(brief, use(), asio::detached);
        brief.poll();
        std::this_thread::sleep_for(std::chrono::microseconds{random() % 150});
    }
    EXPECT_TRUE(lock.try_acquire_for(10s));
}

}  // namespace
}  // namespace tranca::testing
