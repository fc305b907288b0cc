// Holds tranca's locks and permits across co_await, without blocking an Asio event loop. This header is not part of the
// library, so copy it into your project. docs/recipes.md shows how to use it. With clang and Asio 1.22.1 or older,
// define ASIO_HAS_CO_AWAIT and ASIO_HAS_STD_COROUTINE.
#pragma once

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <asio.hpp>

#include <tranca/tranca.hpp>

/// Polling with try_acquire() never joins the queue of a fifo_lock or read_write_lock, and so would starve.
template <class Lock>
concept works_by_polling = !std::is_same_v<Lock, tranca::fifo_lock> && !std::is_same_v<Lock, tranca::read_lock>;

/// Points to a guard, which is empty if the lock was busy. The last copy releases the lock in the background.
template <class Guard = tranca::guard>
class [[nodiscard]] lock_handle {
public:
    lock_handle() = default;
    explicit lock_handle(std::shared_ptr<Guard> held) : guard_{std::move(held)} {}

    /// Returns whether the lock is held and its lease has not ended.
    explicit operator bool() const& { return guard_ && *guard_; }
    explicit operator bool() const&& = delete;  // To keep the lock, give the handle a name.

    Guard* operator->() const& { return guard_.get(); }
    Guard* operator->() const&& = delete;  // A temporary handle releases its lock at once.

private:
    std::shared_ptr<Guard> guard_ = std::make_shared<Guard>();
};

/// An event loop, and the 16 threads that make its blocking calls to Redis. The connection should allow as many
/// concurrent requests, as it does by default.
///
/// To shut down, stop context(), and destroy this object once run() has returned. That drops the calls that have not
/// begun, destroys the unfinished coroutines, and waits until their locks are released or have expired. Whatever those
/// coroutines refer to must therefore be declared before this object, whereas no handle may outlive it.
class locking_loop {
public:
    using seconds = std::chrono::duration<double>;

    /// Returns the context to run your server on. Awaiting the other functions elsewhere throws errc::invalid_argument.
    [[nodiscard]] asio::io_context& context() { return context_; }

    /// Polls until it has acquired `lock`, or `wait` has passed. Store the lock in a variable first, because g++ 11 and
    /// 12 crash on a temporary one in a co_await expression.
    ///
    /// @tparam Guard A tranca::guard, or a tranca::renewing_guard for work that can outlast the TTL.
    /// @return A handle, which is false if the lock has stayed busy.
    /// @throws tranca::error if any attempt fails.
    template <class Guard = tranca::guard, works_by_polling Lock>
    asio::awaitable<lock_handle<Guard>> try_acquire_for(Lock lock, seconds wait) {
        using namespace std::chrono_literals;
        const auto deadline = tranca::clock::now() + wait;
        const auto purpose = "acquire " + lock.main_key();

        // A thread makes only one attempt, because busy locks would delay free ones if threads waited for them.
        const auto attempt = [&] {
            auto held = lock.try_acquire();
            if (!held) return lock_handle<Guard>{};
            const auto deleter = [this](Guard* done) { release_in_background(done); };
            return lock_handle{std::shared_ptr<Guard>{new Guard{std::move(held)}, deleter}};
        };

        asio::steady_timer timer{context_};
        for (auto pause = 1ms;; pause = std::min(2 * pause, 50ms)) {
            const auto time_left = std::max<seconds>(deadline - tranca::clock::now(), 0s);
            auto held = co_await run_on(attempts_, attempt, time_left + tranca::default_timeout, purpose);
            if (held || tranca::clock::now() >= deadline) co_return held;
            timer.expires_after(pause);
            co_await timer.async_wait(asio::use_awaitable);
        }
    }

    /// Calls `function` on another thread, and returns its result or throws its exception. Use this for commit(),
    /// extend(), release() and your own commands, but never to wait for a lock. Cancellation does not stop the call.
    ///
    /// @param function A variable, because g++ 11 and 12 destroy a temporary lambda twice in a co_await. It is copied,
    ///     so capture anything move-only by reference.
    /// @throws tranca::error with errc::timeout, without calling `function`, if no thread was free within `max_delay`.
    ///     That is noticed only when a thread becomes free.
    template <class Function>
    auto call(Function& function, seconds max_delay = tranca::default_timeout) {
        return run_on(calls_, function, max_delay, "call Redis");
    }

private:
    // A plain asio::thread_pool drops its queued work when it is destroyed.
    struct draining_pool : asio::thread_pool {
        using thread_pool::thread_pool;
        ~draining_pool() { join(); }
    };

    template <class Function, class Result = std::invoke_result_t<Function&>>
    asio::awaitable<Result> run_on(asio::thread_pool& threads, Function& function, seconds max_delay,
                                   std::string_view purpose) {
        // While Redis hangs, tasks pile up, and each would cost a timeout although its caller is overdue.
        auto unless_overdue = [function, max_delay, purpose](seconds delay) mutable -> Result {
            if (delay > max_delay)
                throw tranca::error{tranca::errc::timeout, "waiting for a thread to " + std::string{purpose}};
            return function();
        };
        return run_task(threads, std::packaged_task<Result(seconds)>{std::move(unless_overdue)});
    }

    // Runs `task` on one of the threads, and tells it how long it has waited for that.
    template <class Result>
    asio::awaitable<Result> run_task(asio::thread_pool& threads, std::packaged_task<Result(seconds)> task) {
        if (!context_.get_executor().running_in_this_thread())
            throw tranca::error{tranca::errc::invalid_argument, "use loop.context() instead of your own io_context"};

        const auto queued_at = tranca::clock::now();
        auto result = task.get_future();
        const auto keep_loop_running = asio::make_work_guard(context_);
        const auto start = [&](auto handler) {
            asio::post(threads, [&task, queued_at, resume = std::move(handler)]() mutable {
                task(tranca::clock::now() - queued_at);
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
