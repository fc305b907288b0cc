// Holds tranca's locks and permits across co_await, without blocking an Asio event loop. This header is not part of the
// library, so copy it into your project. docs/recipes.md shows how to use it. With clang and Asio 1.22.1 or older,
// define ASIO_HAS_CO_AWAIT and ASIO_HAS_STD_COROUTINE.
#pragma once

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <type_traits>
#include <utility>

#include <asio.hpp>

#include <tranca/tranca.hpp>

/// Polling with try_acquire() never joins the queue of a fifo_lock or read_write_lock, and so would starve.
template <class Lock>
concept works_by_polling = !std::is_same_v<Lock, tranca::fifo_lock> && !std::is_same_v<Lock, tranca::read_lock>;

/// An event loop, and the 16 threads that make its blocking calls to Redis. The connection should allow as many
/// concurrent requests, as it does by default.
///
/// To shut down, stop context(), and destroy this object once run() has returned. That drops the calls that have not
/// begun, destroys the unfinished coroutines, and waits until their locks are released or have expired. Whatever those
/// coroutines refer to must therefore outlive this object, whereas no guard may.
class locking_loop {
public:
    [[nodiscard]] asio::io_context& context() { return context_; }

    /// Polls until it has acquired `lock`, or `wait` has passed. Store the lock in a variable first, because g++ 11 and
    /// 12 crash on a temporary one in a co_await expression.
    ///
    /// @tparam Guard A tranca::guard, or a tranca::renewing_guard for work that can outlast the TTL.
    /// @return null if the lock has stayed busy. Otherwise, `*result` is true until the lease ends, and the last copy
    ///     of the pointer releases the lock in the background.
    /// @throws tranca::error if any attempt fails.
    template <class Guard = tranca::guard, works_by_polling Lock>
    asio::awaitable<std::shared_ptr<Guard>> try_acquire_for(Lock lock, std::chrono::duration<double> wait) {
        using namespace std::chrono_literals;
        const auto deadline = tranca::clock::now() + wait;

        // A thread makes only one attempt, because busy locks would delay free ones if threads waited for them.
        const auto attempt = [&]() -> std::shared_ptr<Guard> {
            // While Redis hangs, attempts pile up, and each would cost a timeout although its caller is overdue.
            const bool is_overdue = tranca::clock::now() > deadline + tranca::default_timeout;
            if (is_overdue)
                throw tranca::error{tranca::errc::timeout, "waiting for a thread to acquire " + lock.main_key()};
            auto held = lock.try_acquire();
            if (!held) return nullptr;
            return {new Guard{std::move(held)}, [this](Guard* done) { release_in_background(done); }};
        };

        asio::steady_timer timer{context_};
        for (auto pause = 1ms;; pause = std::min(2 * pause, 50ms)) {
            auto held = co_await run_on(attempts_, attempt);
            if (held || tranca::clock::now() >= deadline) co_return held;
            timer.expires_after(pause);
            co_await timer.async_wait(asio::use_awaitable);
        }
    }

    /// Calls `function` on another thread, and returns its result or throws its exception. Use this for commit(),
    /// extend(), release() and your own commands, but never to wait for a lock.
    /// The function has to be a variable, because g++ 11 and 12 destroy a temporary lambda twice in a co_await.
    /// It is copied, so capture anything move-only by reference.
    template <class Function>
    auto call(Function& function) {
        return run_on(calls_, function);
    }

private:
    // A plain asio::thread_pool drops its queued work when it is destroyed.
    struct draining_pool : asio::thread_pool {
        using thread_pool::thread_pool;
        ~draining_pool() { join(); }
    };

    template <class Function, class Result = std::invoke_result_t<Function&>>
    asio::awaitable<Result> run_on(asio::thread_pool& threads, Function& function) {
        return run_task(threads, std::packaged_task<Result()>{function});
    }

    template <class Result>
    asio::awaitable<Result> run_task(asio::thread_pool& threads, std::packaged_task<Result()> task) {
        auto result = task.get_future();
        const auto keep_loop_running = asio::make_work_guard(context_);
        const auto start = [&](auto handler) {
            asio::post(threads, [&task, resume = std::move(handler)]() mutable {
                task();
                asio::post(std::move(resume));  // Continues the coroutine on its own executor.
            });
        };
        co_await asio::async_initiate<decltype(asio::use_awaitable), void()>(start, asio::use_awaitable);
        co_return result.get();
    }

    // The destructor of a guard talks to Redis, so it must not run on the loop.
    template <class Guard>
    void release_in_background(Guard* done) {
        asio::post(releases_, [held = std::unique_ptr<Guard>{done}] {
            // A lock whose lease has ended expires by itself. While Redis hangs, each release would cost a timeout.
            if (!*held) held->abandon();
        });
    }

    // The pools are separate, so that a holder never queues behind the waiters. Members are destroyed from the bottom
    // up, and each one posts only to those above it.
    draining_pool releases_{6};
    asio::io_context context_;
    asio::thread_pool calls_{4};
    asio::thread_pool attempts_{6};
};
