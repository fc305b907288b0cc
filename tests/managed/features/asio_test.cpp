// Tests the Asio integration: completion tokens, cancellation and shutdown order.
#include <tranca/managed/asio.hpp>
#include <tranca/managed/testing.hpp>

#include <asio/experimental/awaitable_operators.hpp>

namespace tranca::testing {
namespace {

using namespace asio::experimental::awaitable_operators;
using asio::awaitable;
using asio::use_awaitable;

[[maybe_unused]] const auto plain_callback = [](const std::exception_ptr&, const async::guard&) {};
static_assert(!has_executor<decltype(plain_callback)>);
static_assert(!has_executor<decltype(asio::bind_cancellation_slot(asio::cancellation_slot{}, plain_callback))>);
static_assert(has_executor<decltype(asio::bind_executor(asio::system_executor{}, plain_callback))>);

template <class Lock>
concept can_be_acquired = requires(const Lock& lock) {
    async_acquire(lock, 1s, use_awaitable);
};
template <class Lock>
concept can_protect_a_body = requires(const Lock& lock, awaitable<void> (*body)(async::guard&)) {
    async_with(lock, 1s, body);
};
static_assert(can_be_acquired<mutex> && !can_be_acquired<recursive_mutex>);
static_assert(can_protect_a_body<mutex> && !can_protect_a_body<recursive_mutex>);

bool is_aborted(const std::exception_ptr& failure) {
    try {
        if (failure) std::rethrow_exception(failure);
    } catch (const std::system_error& thrown) {
        return thrown.code() == asio::error::operation_aborted;
    }
    return false;
}

class Asio : public redis_fixture {
protected:
    /// Runs a coroutine to completion and rethrows its exception, if any.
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

    /// Waits for a minute under the lock.
    static awaitable<void> hold(acquirable primitive, std::atomic<int>& bodies_started) {
        const auto body = [&](async::guard&) {
            ++bodies_started;
            return pause(60s);
        };
        co_await async_with(primitive, 60s, body);
    }

    void run_on_threads() {
        std::vector<std::jthread> threads(4);
        for (auto& thread : threads)
            thread = std::jthread{[&] { loop.run_for(30s); }};
    }

    const client redis{server.url()};
    asio::io_context loop;
    const mutex lock{redis, "thing"};
};

TEST_F(Asio, AcceptsAnyCompletionToken) {
    run([&]() -> awaitable<void> {
        const async::guard held = co_await async_acquire(lock, 5s, use_awaitable);
        EXPECT_TRUE(held);
    }());
    std::optional<std::uint64_t> fence;
    const auto on_completion = [&](const std::exception_ptr& failure, const async::guard& held) {
        EXPECT_TRUE(loop.get_executor().running_in_this_thread());
        EXPECT_FALSE(failure);
        fence = held.fence();
    };
    async_acquire(lock, 5s, asio::bind_executor(loop, on_completion));
    loop.run();
    EXPECT_TRUE(fence);
    EXPECT_TRUE(async_acquire(lock, 5s, asio::use_future).get());
}

TEST_F(Asio, RunsABodyWhileTheLockIsHeld) {
    run([&]() -> awaitable<void> {
        const bool done = co_await async_with(lock, 5s, [&](async::guard& held) -> awaitable<void> {
            co_await pause(1ms);
            EXPECT_TRUE(held);
            EXPECT_EQ(raw.exists("lock:thing"), 1);
        });
        EXPECT_TRUE(done);
    }());
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));
    raw.checked_command({"SET", "lock:thing", "theirs"});
    run([&]() -> awaitable<void> {
        const bool done = co_await async_with(lock, 10ms, [](async::guard&) -> awaitable<void> {
            ADD_FAILURE() << "the body ran although the lock is busy";
            co_return;
        });
        EXPECT_FALSE(done);
    }());
}

TEST_F(Asio, PropagatesExceptionsFromTheBody) {
    EXPECT_THROW(run([&]() -> awaitable<void> {
                     co_await async_with(lock, 5s, [](async::guard&) -> awaitable<void> {
                         co_await pause(1ms);
                         throw std::domain_error{"thrown by the body"};
                     });
                 }()),
                 std::domain_error);
}

TEST_F(Asio, ALossCancelsTheBodyBeforeTheKeyCanExpire) {
    const mutex brief{redis, "brief", {.ttl = 3s, .margin = 1s}};
    const stopwatch since_start;
    EXPECT_THROW(run([&]() -> awaitable<void> {
                     co_await async_with(brief, 5s, [&](async::guard&) -> awaitable<void> {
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
        bool is_canceled = false;
        asio::steady_timer until_started{loop, 60s};
        const auto body = [&](async::guard&) -> awaitable<void> {
            try {
                until_started.cancel();
                co_await pause(60s);
            } catch (const std::system_error&) {
                is_canceled = true;
                throw;
            }
        };
        asio::error_code ignored;
        co_await (async_with(lock, 5s, body) || until_started.async_wait(asio::redirect_error(use_awaitable, ignored)));
        EXPECT_TRUE(is_canceled);
    }());
    EXPECT_TRUE(eventually(5s, [&] { return raw.exists("lock:thing") == 0; }));

    raw.checked_command({"SET", "lock:thing", "theirs", "PX", "60000"});
    run([&]() -> awaitable<void> {
        for (int i = 0; i < 30; ++i)
            co_await (async_acquire(lock, 60s, use_awaitable) || pause(std::chrono::milliseconds{i % 7}));
    }());
    EXPECT_TRUE(wait_until_queued(0));
    raw.del("lock:thing");
    EXPECT_TRUE(lock.try_acquire_for(1s));
}

// This happens when an application shuts down while its request handlers still wait for locks.
TEST_F(Asio, ALoopMayBeDestroyedWhileItsCoroutinesWait) {
    const client other{server.url()};
    guard theirs = mutex{other, "thing"}.acquire();
    for (int i = 0; i < 20; ++i) {
        asio::io_context brief{1};
        const auto wait = [&]() -> awaitable<void> {
            asio::steady_timer loop_bound_timer{co_await asio::this_coro::executor};
            co_await async_with(lock, 60s, [](async::guard&) -> awaitable<void> { co_return; });
        };
        asio::co_spawn(brief, wait(), asio::detached);
        brief.run_for(std::chrono::milliseconds{i});
    }
    theirs.release();
    EXPECT_TRUE(lock.try_acquire_for(10s));
}

// Each body runs on its own strand of a multithreaded io_context.
TEST_F(Asio, LossCancelsEveryBodyOnSeveralThreads) {
    const mutex_options brief{.ttl = 60s, .margin = 59'300ms, .renew_every = 0ms};
    std::atomic<int> lost = 0;
    constexpr int count = 160, rounds = 3;
    const auto work = [&](int i) -> awaitable<void> {
        const mutex own{redis, std::to_string(i), brief};
        for (int round = 0; round < rounds; ++round)
            try {
                co_await async_with(own, 5s, [&](async::guard&) -> awaitable<void> { co_await pause(60s); });
            } catch (const lease_lost&) {
                ++lost;
            }
    };
    for (int i = 0; i < count; ++i)
        asio::co_spawn(asio::make_strand(loop), work(i), asio::detached);
    run_on_threads();
    EXPECT_EQ(lost, count * rounds);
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

TEST_F(Asio, BodyDoesNotStartAfterTheLeaseHasEnded) {
    constexpr int count = 100;
    const auto events = std::make_shared<counters>();
    const client counted{server.url(), {.on_event = *events}};
    std::atomic<int> started = 0, failed = 0;
    for (int i = 0; i < count; ++i) {
        const mutex brief{counted, std::to_string(i), {.ttl = 1s, .renew_every = 0ms}};
        asio::co_spawn(loop, hold(brief, started),
                       [&](const std::exception_ptr& failure) { failed += failure ? 1 : 0; });
    }
    for (int i = 0; i < count; ++i)
        loop.run_one();  // Starts one acquire. Completions are queued behind the remaining ones.
    ASSERT_TRUE(eventually(generous_timeout, [&] {
        return events->count(event::kind::acquired) == count && raw.keys("lock:*[0-9]").empty();
    }));
    run_on_threads();
    EXPECT_EQ(started, 0);
    EXPECT_EQ(failed, count);
}

TEST_F(Asio, CanceledWaitFailsWithOperationAborted) {
    raw.checked_command({"SET", "lock:thing", "theirs"});
    asio::cancellation_signal signal;
    std::atomic<int> started = 0;
    std::exception_ptr failure;
    const auto on_completion = [&](std::exception_ptr thrown) { failure = std::move(thrown); };
    asio::co_spawn(loop, hold(lock, started), asio::bind_cancellation_slot(signal.slot(), on_completion));
    loop.poll();
    signal.emit(asio::cancellation_type::terminal);
    loop.run();
    EXPECT_TRUE(is_aborted(failure));
}

TEST_F(Asio, CancellationAfterTheGrantReleasesTheLock) {
    asio::cancellation_signal signal;
    std::exception_ptr failure;
    const auto on_completion = [&](std::exception_ptr thrown, const async::guard& held) {
        failure = std::move(thrown);
        EXPECT_TRUE(held.empty());
    };
    async_acquire(lock, 5s, asio::bind_cancellation_slot(signal.slot(), asio::bind_executor(loop, on_completion)));
    ASSERT_TRUE(eventually(generous_timeout, [&] { return raw.exists("lock:thing") == 1; }));
    signal.emit(asio::cancellation_type::total);
    loop.run();
    EXPECT_TRUE(is_aborted(failure));
    EXPECT_FALSE(lock.try_acquire().empty());
}

TEST_F(Asio, BodyGetsEveryTypeOfCancellationThatTheCallerAllows) {
    asio::cancellation_signal signal;
    std::atomic<int> started = 0;
    std::exception_ptr failure;
    const auto allow_total = [&]() -> awaitable<void> {
        co_await asio::this_coro::reset_cancellation_state(asio::enable_total_cancellation{});
        co_await hold(lock, started);
    };
    const auto on_completion = [&](std::exception_ptr thrown) { failure = std::move(thrown); };
    asio::co_spawn(loop, allow_total(), asio::bind_cancellation_slot(signal.slot(), on_completion));
    ASSERT_TRUE(eventually(generous_timeout, [&] { return loop.poll(), started == 1; }));
    signal.emit(asio::cancellation_type::total);
    loop.run_for(generous_timeout);
    EXPECT_TRUE(is_aborted(failure));
}

TEST_F(Asio, NoCancellationIsLostOnSeveralThreads) {
    constexpr int count = 200;
    std::vector<asio::cancellation_signal> signals(count);
    std::atomic<int> started = 0, aborted = 0;
    const auto cancel_soon = [](asio::cancellation_signal& signal, int delay) -> awaitable<void> {
        co_await pause(std::chrono::milliseconds{delay});
        signal.emit(asio::cancellation_type::terminal);
    };
    const auto on_completion = [&](const std::exception_ptr& failure) { aborted += is_aborted(failure) ? 1 : 0; };
    for (int i = 0; auto& signal : signals) {
        const auto strand = asio::make_strand(loop);
        asio::co_spawn(strand, hold(mutex{redis, std::to_string(++i)}, started),
                       asio::bind_cancellation_slot(signal.slot(), on_completion));
        asio::co_spawn(strand, cancel_soon(signal, i / 2), asio::detached);
    }
    run_on_threads();
    EXPECT_EQ(aborted, count);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.keys("lock:*[0-9]").empty(); }));
}

enum class phase { waiting, granted, in_body };

class AsioShutdown : public Asio, public ::testing::WithParamInterface<phase> {};
INSTANTIATE_TEST_SUITE_P(, AsioShutdown, ::testing::Values(phase::waiting, phase::granted, phase::in_body));

// This test relies on the sanitizers to detect lifetime errors.
TEST_P(AsioShutdown, LoopClientAndSignalMayBeDestroyedInAnyOrder) {
    enum step { cancel, run_loop, destroy_client, destroy_loop, destroy_signal };
    int round = 0;
    const auto reached = GetParam();
    std::array steps{cancel, run_loop, destroy_client, destroy_loop, destroy_signal};
    do {
        const auto name = std::to_string(++round);
        if (reached == phase::waiting) raw.checked_command({"SET", "lock:" + name, "theirs"});
        std::atomic<int> started = 0;
        auto own_client = std::make_unique<client>(server.url());
        auto own_loop = std::make_unique<asio::io_context>();
        auto signal = std::make_unique<asio::cancellation_signal>();
        asio::co_spawn(*own_loop, hold(mutex{*own_client, name}, started),
                       asio::bind_cancellation_slot(signal->slot(), asio::detached));
        own_loop->run_one();
        ASSERT_TRUE(eventually(generous_timeout, [&] {
            if (reached == phase::in_body) own_loop->poll();
            return reached == phase::in_body ? started == 1 : raw.exists("lock:" + name) == 1;
        }));
        for (const auto next : steps) {
            if (next == cancel && signal) signal->emit(asio::cancellation_type::terminal);
            if (next == run_loop && signal && own_loop) own_loop->poll();
            if (next == destroy_client) own_client.reset();
            if (next == destroy_loop) own_loop.reset();
            if (next == destroy_signal) signal.reset();
        }
        if (reached == phase::waiting) continue;
        ASSERT_TRUE(eventually(generous_timeout, [&] { return raw.exists("lock:" + name) == 0; })) << "round " << round;
    } while (std::ranges::next_permutation(steps).found);
}

TEST_F(Asio, LoopMayBeDestroyedWhileALossIsReported) {
    for (int i = 0; i < 200; ++i) {
        const fake_lock fake;
        std::atomic<int> started = 0;
        auto own_loop = std::make_unique<asio::io_context>();
        asio::co_spawn(*own_loop, hold(fake, started), asio::detached);
        ASSERT_TRUE(eventually(generous_timeout, [&] { return own_loop->poll(), started == 1; }));
        const std::jthread reporter{[&] { fake.expire(); }};
        std::this_thread::sleep_for(std::chrono::microseconds{i % 50});
        own_loop.reset();
    }
}

}  // namespace
}  // namespace tranca::testing
