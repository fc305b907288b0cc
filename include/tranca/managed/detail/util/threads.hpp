#pragma once

// Threads, background tasks, and waits that can be interrupted.

#include <atomic>
#include <cassert>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <thread>

#include <tranca/detail/util/durations.hpp>
#include <tranca/managed/detail/system/system.hpp>
#include <tranca/managed/detail/util/exceptions.hpp>
#include <tranca/managed/detail/util/fork_safety.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Starts a thread with os::start_thread(). If the calling thread has a lower priority or a narrower CPU affinity than
/// the main thread, the new thread gets the main thread's settings on platforms that allow it.
/// Throws errc::no_resources if the thread cannot be created.
[[nodiscard]] std::thread start_thread(std::function<void()> work);

/// Joins the thread, or detaches it if it is the calling thread, as happens when a callback destroys the client.
void join_or_detach(std::thread& thread);

/// Makes `stop` cancel the waits of the calling thread, which runs a background_task. The token must outlive them.
void set_cancellation(const std::stop_token& stop) noexcept;

/// Returns when a blocking call must return: at `deadline`, or sooner in a background_task so that it can be canceled.
/// Throws errc::stopped if that task has been canceled.
[[nodiscard]] clock::time_point next_cancellation_check(clock::time_point deadline);

/// Calls poll(), restarting it after signals. Returns false on a timeout. Throws only if a background_task is canceled.
[[nodiscard]] bool wait_for_any(std::span<os::poll_entry> entries, clock::time_point deadline);

/// Like wait_for_any() for one file descriptor. `event` is os::readable or os::writable.
[[nodiscard]] inline bool wait_for_event(int descriptor, short event, clock::time_point deadline) {
    os::poll_entry entry{descriptor, event, 0};
    return wait_for_any({&entry, 1}, deadline);
}

/// Waits on the thread of a background_task without a timeout, and without waking up periodically.
/// @throws error errc::stopped when the task is canceled.
void sleep_until_readable(int descriptor);

/// Calls a function when either stop token is triggered, except in a forked child, which must not wake the threads of
/// its parent.
template <class Function = std::function<void()>>
class stop_listener {
public:
    stop_listener(const std::stop_token& first, const std::stop_token& second, const Function& call)
        : first_(first, handler{call}), second_(second, handler{call}) {}

private:
    struct handler {
        Function call;
        process_mark made_in{};
        void operator()() const noexcept {
            if (!made_in.is_inherited()) call();
        }
    };
    std::stop_callback<handler> first_, second_;
};

/// Ends the wait of a thread or a coroutine.
class waker {
public:
    virtual ~waker() = default;

    /// Ends the current wait, or the next one if none is in progress. It is thread-safe and does not block.
    virtual void wake() noexcept = 0;
};

using os::wake_flag;

/// A flag that poll() can wait for. Any thread may raise it, but only the waiting thread may clear it. If no file
/// descriptor is available, wait_until() falls back to checking the flag every 20 ms.
class interrupt {
public:
    /// Triggering either stop token also raises the flag.
    explicit interrupt(const std::stop_token& stop = {}, const std::stop_token& closing = {});

    void raise() noexcept;
    void clear() noexcept;
    [[nodiscard]] bool raised() const noexcept { return raised_; }

    /// Waits until the flag is raised or `when` is reached. Throws only if a background_task is canceled.
    void wait_until(clock::time_point when) const;

    /// Returns a file descriptor that is readable while the flag is raised, or -1 if none was available.
    [[nodiscard]] int descriptor() const noexcept { return event_.descriptor(); }

private:
    os::event event_;
    std::atomic<bool> raised_{false};
    stop_listener<> listener_;  // Declared last, because it may call raise() at any point in its lifetime.
};

/// Runs a blocking function on its own thread, and raises an interrupt when it returns. The destructor cancels the
/// function and joins the thread, so the function must never block beyond next_cancellation_check().
template <class T>
class background_task {
public:
    /// If no thread can be started, the task completes immediately with errc::no_resources. `on_done` may be null.
    background_task(std::function<T()> work, const std::shared_ptr<interrupt>& on_done) {
        try {
            thread_ = start_thread([work = std::move(work), result = result_, on_done, stop = stop_.get_token()] {
                set_cancellation(stop);
                result->set(work);
                if (on_done) on_done->raise();
            });
        } catch (const error& failure) {
            result_->set([&]() -> T { throw failure; });
            if (on_done) on_done->raise();
        }
    }
    background_task(background_task&&) noexcept = default;
    ~background_task() {
        if (!thread_.joinable()) return;
        stop_.request_stop();
        thread_.join();
    }

    [[nodiscard]] bool is_done() const noexcept { return result_->is_done; }

    /// Returns the function's result or throws its error. Requires is_done().
    T take() {
        assert(is_done());
        if (result_->failure) throw *result_->failure;
        return std::move(*result_->value);
    }

private:
    struct shared_result {
        std::optional<T> value;
        std::optional<error> failure;
        std::atomic<bool> is_done = false;

        void set(const auto& work) noexcept {
            try {
                value.emplace(work());
            } catch (...) {
                failure = current_error();
            }
            is_done = true;
        }
    };

    std::shared_ptr<shared_result> result_ = std::make_shared<shared_result>();
    std::stop_source stop_;
    std::thread thread_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
