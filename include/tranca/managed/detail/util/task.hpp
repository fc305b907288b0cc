#pragma once

// The coroutine types that let the blocking and the asynchronous API share one implementation. A function that may
// wait returns a task, and waits with wait_context::wait_until().

#include <cassert>
#include <coroutine>
#include <exception>
#include <functional>
#include <optional>
#include <utility>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The part of a task's promise that stores the return value.
template <class T>
struct task_result {
    void return_value(T returned) { value.emplace(std::move(returned)); }
    T take() { return std::move(*value); }

    std::optional<T> value{};
};

template <>
struct task_result<void> {
    void return_void() const noexcept {}
    void take() const noexcept {}
};

/// The result of a function that may wait, which blocks in a blocking_context and suspends in an async_context.
///
///     task<int> answer(wait_context& requester) { co_await requester.wait_until(noon); co_return 42; }
///     int result = answer(this_thread).get();
///
/// A task starts eagerly. Take its result exactly once, with co_await or, in a blocking_context, with get().
template <class T>
class [[nodiscard]] task {
public:
    struct promise_type;
    using frame = std::coroutine_handle<promise_type>;

    task(task&& other) noexcept : frame_(std::exchange(other.frame_, {})) {}
    ~task() {
        if (frame_) frame_.destroy();
    }

    [[nodiscard]] T get() { return await_resume(); }

    // The awaitable interface.
    [[nodiscard]] bool await_ready() const noexcept { return frame_.done(); }
    void await_suspend(std::coroutine_handle<> continuation) noexcept { frame_.promise().continuation = continuation; }
    T await_resume() {
        assert(frame_.done() && "get() is only for tasks that run in a blocking_context");
        if (frame_.promise().failure) std::rethrow_exception(frame_.promise().failure);
        return frame_.promise().take();
    }

    struct promise_type : task_result<T> {
        std::coroutine_handle<> continuation{};  // The coroutine that awaits this one.
        std::exception_ptr failure{};

        struct end : std::suspend_always {
            void await_suspend(frame ended) const noexcept {
                if (const auto next = ended.promise().continuation) next.resume();
            }
        };

        [[nodiscard]] task get_return_object() noexcept { return task{frame::from_promise(*this)}; }
        [[nodiscard]] std::suspend_never initial_suspend() const noexcept { return {}; }
        [[nodiscard]] end final_suspend() const noexcept { return {}; }
        void unhandled_exception() noexcept { failure = std::current_exception(); }
    };

private:
    explicit task(frame started) noexcept : frame_(started) {}

    frame frame_;
};

/// A coroutine that nobody awaits. It starts when `frame` is resumed. Like a thread, it must not throw.
struct detached {
    struct promise_type {
        [[nodiscard]] detached get_return_object() noexcept {
            return {std::coroutine_handle<promise_type>::from_promise(*this)};
        }
        [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
        [[nodiscard]] std::suspend_never final_suspend() const noexcept { return {}; }
        void return_void() const noexcept {}
        void unhandled_exception() const noexcept { std::terminate(); }
    };
    std::coroutine_handle<> frame;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
