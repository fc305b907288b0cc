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

#include <tranca/detail/common/durations.hpp>
#include <tranca/detail/system/system.hpp>
#include <tranca/detail/util/exceptions.hpp>
#include <tranca/detail/util/fork_safety.hpp>

namespace tranca::inline v2::detail {

/// Starts a thread as os::start_thread() does. If the calling thread has a lower priority or fewer processors than the
/// main thread, the new one gets those of the main thread, where the system allows that.
/// Throws errc::no_resources if the system has no thread left.
[[nodiscard]] std::thread start_thread(std::function<void()> work);

/// Detaches if it is the calling thread, as when a listener destroys the client.
void join_or_detach(std::thread& thread);

/// For the thread of a background_task: `stop` cancels its waits, and must outlive them.
void set_cancellation(const std::stop_token& stop) noexcept;

/// The latest time at which a blocking call must return: `deadline`, or sooner in a background_task.
/// Throws errc::stopped if that task was cancelled.
[[nodiscard]] clock::time_point next_cancellation_check(clock::time_point deadline);

/// poll(), restarted after a signal. False: the deadline has passed. Throws only as next_cancellation_check().
[[nodiscard]] bool wait_for_any(std::span<os::poll_entry> entries, clock::time_point deadline);

/// The same for one descriptor. `event`: os::readable or os::writable.
[[nodiscard]] inline bool wait_for_event(int descriptor, short event, clock::time_point deadline) {
    os::poll_entry entry{descriptor, event, 0};
    return wait_for_any({&entry, 1}, deadline);
}

/// Waits on the thread of a background_task without a timeout, and without waking up periodically.
/// @throws error errc::stopped when the task is canceled.
void sleep_until_readable(int descriptor);

/// Calls a function when either token is requested. Not in a child: it must not wake its parent's threads.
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

    /// Ends a wait, or the next one if there is none. Thread-safe; does not block.
    virtual void wake() noexcept = 0;
};

using os::wake_flag;

/// A flag with a descriptor for poll(). Any thread may raise it; only the waiting thread may clear it. If no descriptor
/// is left, a wait checks the flag every 20 ms.
class interrupt {
public:
    /// Either token raises it, too.
    explicit interrupt(const std::stop_token& stop = {}, const std::stop_token& closing = {});

    void raise() noexcept;
    void clear() noexcept;
    [[nodiscard]] bool raised() const noexcept { return raised_; }

    /// Returns when it is raised, and at `when` at the latest. Throws only as next_cancellation_check().
    void wait_until(clock::time_point when) const;

    /// Readable while it is raised; -1: none was left.
    [[nodiscard]] int descriptor() const noexcept { return event_.descriptor(); }

private:
    os::event event_;
    std::atomic<bool> raised_{false};
    stop_listener<> listener_;  // last: it may call raise() from its construction to its end
};

/// Runs a function that may block on a thread of its own, and raises an interrupt at its end.
/// The destructor cancels the function, and waits for it. So it may block only until next_cancellation_check().
template <class T>
class background_task {
public:
    /// If no thread is left, it is done at once, with errc::no_resources. `on_done` may be null.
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

    /// Once it is done: returns the function's result, or throws its error.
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

}  // namespace tranca::inline v2::detail
