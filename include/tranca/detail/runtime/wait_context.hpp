#pragma once

// A wait_context lets the blocking and the asynchronous API share their code. Waiting through a blocking_context
// blocks the calling thread, while an async_context (io_loop.hpp) suspends a coroutine on the I/O thread.
//
//     while (!sent->is_done() && !requester.is_stopped()) co_await requester.wait_until(deadline, lock.clients);

#include <mutex>
#include <vector>

#include <tranca/detail/util/scope_exit.hpp>
#include <tranca/detail/util/task.hpp>
#include <tranca/detail/util/threads.hpp>

namespace tranca::inline v2::detail {

class client_state;
class transport;

using client_list = std::span<const std::shared_ptr<client_state>>;

class wait_context {
public:
    /// Either token ends its waits: the user's, and the client's.
    explicit wait_context(std::stop_token stop = {}, std::stop_token closing = {}) noexcept
        : stop_(std::move(stop)), closing_(std::move(closing)) {}
    virtual ~wait_context() = default;

    /// Has the user given up?
    [[nodiscard]] bool is_cancelled() const noexcept { return stop_.stop_requested(); }

    /// Has the user given up, or was the client destroyed?
    [[nodiscard]] bool is_stopped() const noexcept { return stop_.stop_requested() || closing_.stop_requested(); }

    [[nodiscard]] virtual bool is_thread() const noexcept = 0;

    /// It may be used after the caller was destroyed.
    [[nodiscard]] virtual std::shared_ptr<waker> get_waker() = 0;

    struct wait {
        wait_context& requester;
        bool await_ready() const noexcept { return requester.is_thread(); }
        void await_suspend(std::coroutine_handle<> coroutine) const noexcept { requester.suspend(coroutine); }
        void await_resume() const noexcept {}
    };

    /// For co_await: returns at `when`, or earlier if it is woken or stopped, or without a reason.
    /// A caller that expects replies or notices names their clients, so that somebody polls their transports.
    [[nodiscard]] wait wait_until(clock::time_point when, client_list clients = {}) {
        begin_wait(when, clients);
        return {*this};
    }

protected:
    std::stop_token stop_;
    std::stop_token closing_;

private:
    virtual void begin_wait(clock::time_point when, client_list clients) = 0;  // a thread waits in here
    virtual void suspend(std::coroutine_handle<>) noexcept {}
};

/// Returns earlier if the requester is stopped.
[[nodiscard]] task<void> sleep_until(wait_context& requester, clock::time_point when);

/// How a thread waits, and how it is woken: asleep, or in poll() as the poller of some transports.
class sleeper final : public waker {
public:
    void wake() noexcept override;

    void sleep_until(clock::time_point when) noexcept { flag_.wait_until(when); }

    /// For the I/O thread, which is the poller: writes, polls and reads once, and then ends the polling.
    void poll_once(transport& polled, clock::time_point when);

    /// For a waiter: polls the transports that let it, and follows the others.
    void wait_until(clock::time_point when, client_list clients);

private:
    void poll_once_as_waiter(std::span<transport* const> transports, clock::time_point when) noexcept;
    void poll(interrupt& on_wake, clock::time_point when);

    wake_flag flag_;
    std::vector<transport*> transports_;
    std::vector<os::poll_entry> entries_;
    std::atomic<interrupt*> interrupt_ = nullptr;  // while it is in poll()
    std::mutex mutex_;                             // poll() does not return while wake() uses the interrupt
};

/// A caller that blocks its thread while it waits.
class blocking_context final : public wait_context {
public:
    using wait_context::wait_context;

    bool is_thread() const noexcept override { return true; }
    std::shared_ptr<waker> get_waker() override { return sleeper_; }

private:
    struct wake_function {
        waker* target;
        void operator()() const noexcept { target->wake(); }
    };

    void begin_wait(clock::time_point when, client_list clients) override;

    const std::shared_ptr<sleeper> sleeper_ = std::make_shared<sleeper>();
    std::optional<stop_listener<wake_function>> listener_;
};

}  // namespace tranca::inline v2::detail
