#pragma once

// Threads and coroutines run the same code. A function that may wait returns a task, and waits by caller::wait_until().

#include <coroutine>
#include <exception>
#include <utility>

#include <tranca/detail/net/process.hpp>

namespace tranca::detail {

/// The result of a function that may have to wait: on a thread it blocks, on the I/O thread it is suspended.
///
///     task<int> sum(caller& who) { co_await who.wait_until(noon); co_return 1 + co_await rest(who); }
///     int all = sum(this_thread).get();
///
/// It starts when it is called. Await it once, or call get() once if its caller is a thread.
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

    // For co_await.
    [[nodiscard]] bool await_ready() const noexcept { return frame_.done(); }
    void await_suspend(std::coroutine_handle<> caller) noexcept { frame_.promise().caller = caller; }
    T await_resume() {
        if (frame_.promise().failure) std::rethrow_exception(frame_.promise().failure);
        return std::move(*frame_.promise().result);
    }

    struct promise_type {
        std::coroutine_handle<> caller{};  // suspended until this one ends
        std::optional<T> result{};
        std::exception_ptr failure{};

        struct end : std::suspend_always {
            void await_suspend(frame ended) const noexcept {
                if (const auto next = ended.promise().caller) next.resume();
            }
        };

        [[nodiscard]] task get_return_object() noexcept { return task{frame::from_promise(*this)}; }
        [[nodiscard]] std::suspend_never initial_suspend() const noexcept { return {}; }
        [[nodiscard]] end final_suspend() const noexcept { return {}; }
        void return_value(T value) { result.emplace(std::move(value)); }
        void unhandled_exception() noexcept { failure = std::current_exception(); }
    };

private:
    explicit task(frame started) noexcept : frame_(started) {}

    frame frame_;
};

/// Ends the waits of a caller. Held by shared_ptr, because wake() may run after the caller was destroyed.
class waker {
public:
    virtual ~waker() = default;

    /// Ends a wait, or the next one if there is none. Thread-safe.
    virtual void wake() noexcept = 0;
};

/// Who acquires a lock: a thread, which blocks while it waits, or a coroutine on the I/O thread, which is suspended.
///
///     while (!is_decided() && !who.is_stopped()) co_await who.wait_until(deadline);      // its waker ends the wait
class caller {
public:
    /// Either token ends its waits: the user's, and the client's.
    explicit caller(std::stop_token stop = {}, std::stop_token closing = {}) noexcept
        : stop_(std::move(stop)), closing_(std::move(closing)) {}
    virtual ~caller() = default;

    [[nodiscard]] const std::stop_token& stop() const noexcept { return stop_; }

    /// Has the user given up?
    [[nodiscard]] bool is_cancelled() const noexcept { return stop_.stop_requested(); }

    /// Has the user given up, or was the client destroyed?
    [[nodiscard]] bool is_stopped() const noexcept { return stop_.stop_requested() || closing_.stop_requested(); }

    [[nodiscard]] virtual bool is_thread() const noexcept = 0;
    [[nodiscard]] virtual std::shared_ptr<waker> get_waker() = 0;

    /// For co_await: returns at `when`, or earlier if it is woken or stopped.
    struct wait : std::suspend_always {
        caller& requester;
        clock::time_point when;
        bool await_ready() const noexcept { return requester.is_thread(); }
        void await_suspend(std::coroutine_handle<> waiting) const { requester.suspend_until(when, waiting); }
    };
    [[nodiscard]] wait wait_until(clock::time_point when) {
        if (!listener_) listener_.emplace(stop_, closing_, [mine = get_waker().get()] { mine->wake(); });
        block_until(when);
        return {{}, *this, when};
    }

    /// Stop requests no longer wake this caller. Call this before the waker is destroyed.
    void ignore_stop() noexcept { listener_.reset(); }

private:
    virtual void block_until(clock::time_point) {}                             // for a thread
    virtual void suspend_until(clock::time_point, std::coroutine_handle<>) {}  // for a coroutine

    std::stop_token stop_;
    std::stop_token closing_;
    std::optional<stop_listener> listener_;
};

/// A caller that blocks its thread while it waits.
class thread_caller final : public caller {
public:
    using caller::caller;
    ~thread_caller() override { ignore_stop(); }

    bool is_thread() const noexcept override { return true; }
    std::shared_ptr<waker> get_waker() override { return signal_ ? signal_ : signal_ = std::make_shared<signal>(); }

private:
    struct signal final : waker {
        void wake() noexcept override { flag.set(); }
        wake_flag flag;
    };

    void block_until(clock::time_point when) override { signal_->flag.wait_until(when); }

    std::shared_ptr<signal> signal_;  // made when it first waits
};

}  // namespace tranca::detail
