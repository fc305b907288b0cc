#pragma once

// A wait_context lets the blocking and the asynchronous API share their code. Waiting through a blocking_context
// blocks the calling thread, while an async_context (io_loop.hpp) suspends a coroutine on the I/O thread.
//
//     while (!sent->is_done() && !requester.is_stopped()) co_await requester.wait_until(deadline, lock.clients);

#include <mutex>
#include <vector>

#include <tranca/managed/detail/util/scope_exit.hpp>
#include <tranca/managed/detail/util/task.hpp>
#include <tranca/managed/detail/util/threads.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class client_state;
class transport;

using client_list = std::span<const std::shared_ptr<client_state>>;

class wait_context {
public:
    /// Waits end when either the user's token `stop` or the client's token `closing` is triggered.
    explicit wait_context(std::stop_token stop = {}, std::stop_token closing = {}) noexcept
        : stop_(std::move(stop)), closing_(std::move(closing)) {}
    virtual ~wait_context() = default;

    /// Returns whether the user has requested a stop.
    [[nodiscard]] bool is_canceled() const noexcept { return stop_.stop_requested(); }

    /// Returns whether the user has requested a stop or the client has been destroyed.
    [[nodiscard]] bool is_stopped() const noexcept { return stop_.stop_requested() || closing_.stop_requested(); }

    [[nodiscard]] virtual bool is_blocking() const noexcept = 0;

    /// Returns a waker for this context, which remains safe to use after the operation has ended.
    [[nodiscard]] virtual std::shared_ptr<waker> get_waker() = 0;

    struct wait {
        wait_context& requester;
        bool await_ready() const noexcept { return requester.is_blocking(); }
        void await_suspend(std::coroutine_handle<> coroutine) const noexcept { requester.suspend(coroutine); }
        void await_resume() const noexcept {}
    };

    /// Returns an awaitable that completes at `when`, or earlier if woken or stopped. Spurious wake-ups are possible.
    /// A caller that expects replies or notifications must pass their clients, so that their transports are polled.
    [[nodiscard]] wait wait_until(clock::time_point when, client_list clients = {}) {
        begin_wait(when, clients);
        return {*this};
    }

protected:
    std::stop_token stop_;
    std::stop_token closing_;

private:
    virtual void begin_wait(clock::time_point when, client_list clients) = 0;  // A blocking_context blocks here.
    virtual void suspend(std::coroutine_handle<>) noexcept {}
};

/// Sleeps until `when`, or until the requester is stopped.
[[nodiscard]] task<void> sleep_until(wait_context& requester, clock::time_point when);

/// Blocks a thread until it is woken. The thread waits in poll() if it is a transport's poller, otherwise on a flag.
class sleeper final : public waker {
public:
    void wake() noexcept override;

    void sleep_until(clock::time_point when) noexcept { flag_.wait_until(when); }

    /// Writes, polls and reads once on the I/O thread, and then gives up the poller role.
    void poll_once(transport& polled, clock::time_point when);

    /// Waits on an application thread, which polls the transports that allow it and leaves the rest to their pollers.
    void wait_until(clock::time_point when, client_list clients);

private:
    void poll_once_as_waiter(std::span<transport* const> transports, clock::time_point when) noexcept;
    void poll(interrupt& on_wake, clock::time_point when);

    wake_flag flag_;
    std::vector<transport*> transports_;
    std::vector<os::poll_entry> entries_;
    std::atomic<interrupt*> interrupt_ = nullptr;  // Set while the thread is in poll().
    std::mutex mutex_;                             // Keeps poll() from returning while wake() uses interrupt_.
};

/// The wait_context of the blocking API.
class blocking_context final : public wait_context {
public:
    using wait_context::wait_context;

    bool is_blocking() const noexcept override { return true; }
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail
