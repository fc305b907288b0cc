#pragma once

// This directory decides when a thread that waits for a busy lock makes its next attempt. The loop of attempts is
// acquirable::repeat_attempts(), and lock_wait is everything that happens between them. It reads the clock and blocks,
// but leaves the decisions to two state machines:
//
// - wait_policy.hpp is about one thread: how long it pauses, and whether a failure ends its wait.
// - queue_policy.hpp is about all threads of a connection, which wait in a *local queue* so that only one of them
// polls.

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include <tranca/detail/waiting/local_queues.hpp>
#include <tranca/detail/waiting/wait_limit.hpp>
#include <tranca/detail/waiting/wait_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// One thread's wait. Once the thread has joined the local queue, it keeps its place until this object is destroyed.
class lock_wait {
public:
    lock_wait(local_queues& queues, const wait_terms& terms, const wait_limit& limit)
        : queues_(queues), self_(terms), limit_(limit), policy_(terms.polling, terms.can_reconnect, terms.has_ttl) {}

    lock_wait(const lock_wait&) = delete;

    virtual ~lock_wait() {
        if (!self_.line) return;
        const std::lock_guard lock{queues_.mutex};
        queues_.policy.leave(self_, state_ == state::acquired, clock::now());
    }

    /// Blocks until the first attempt is due, which is at once unless other threads have just found the lock busy.
    void begin() {
        std::unique_lock lock{queues_.mutex};
        const bool is_busy = queues_.policy.join_if_busy(self_, clock::now());
        lock.unlock();
        if (!is_busy) return;
        policy_.on_busy();
        pause_for(polling().pause_after({}));
    }

    /// Blocks until the next attempt is due, or the wait is over. Throws as wait_policy::next_pause() does.
    void pause() {
        if (limit_.is_stopped()) return;
        const auto time_at_front = has_been_front() ? clock::now() - *self_.front_since : clock::duration::zero();
        const auto duration = policy_.next_pause(time_at_front, limit_.time_left());
        const auto delay = std::exchange(delay_, {});
        if (duration) pause_for((std::max)(*duration, delay));
        else state_ = state::timed_out;
    }

    [[nodiscard]] bool is_over() const { return state_ != state::waiting || limit_.is_stopped(); }

    [[nodiscard]] bool has_time_left() const { return limit_.time_left() > milliseconds::zero(); }

    /// Lengthens the next pause, with which a redlock backs off after a split vote.
    void delay_next_poll(clock::duration at_least) noexcept { delay_ = at_least; }

    void on_acquired() noexcept { state_ = state::acquired; }

    void on_busy() {
        policy_.on_busy();
        const std::lock_guard lock{queues_.mutex};
        queues_.policy.on_busy(self_, clock::now());
    }

    /// Throws if the failure ends the wait.
    void on_failure(const error& failure) {
        // A wait goes on even if its first attempt meets a slot migration. A thread can only pause in the local queue,
        // so it then joins that queue as if the lock were busy.
        std::unique_lock lock{queues_.mutex};
        if (is_migration(failure)) queues_.policy.on_busy(self_, clock::now());
        else queues_.policy.on_failure(self_);
        lock.unlock();
        policy_.on_failure(failure);
    }

protected:
    /// Blocks until the local queue lets this thread make an attempt, the deadline has come, or the wait is canceled.
    /// The front of the queue pauses for `poll_interval`, or less if another thread of the connection releases the
    /// lock.
    void pause_in_local_queue(clock::duration poll_interval) {
        queue_policy::begin_pause(self_, poll_interval, clock::now());  // Touches nothing that other threads use.
        // The limit calls the application's clock and stop token, so it is checked without the mutex.
        while (!limit_.is_stopped()) {
            const auto timeout = (std::min)(limit_.time_left(), limit_.check_interval);
            if (timeout <= milliseconds::zero()) return announce_attempt();
            const bool is_due = sleep_until_due(clock::now() + timeout);
            if (is_due) return;
        }
    }

    /// Tells the local queue that this thread starts an attempt without having asked for its turn.
    void announce_attempt() noexcept {
        const std::lock_guard lock{queues_.mutex};
        queue_policy::begin_attempt(self_, clock::now());
    }

    [[nodiscard]] bool has_been_front() const noexcept { return self_.front_since.has_value(); }
    [[nodiscard]] const poll_schedule& polling() const noexcept { return self_.terms.polling; }
    [[nodiscard]] const wait_limit& caller_limit() const noexcept { return limit_; }

private:
    enum class state { waiting, acquired, timed_out };

    struct sleeper final : queue_policy::waiter {
        using waiter::waiter;
        void notify() noexcept override { changed.notify_one(); }

        std::condition_variable changed;
    };

    // fifo_wait overrides this function in order to block on the server instead.
    virtual void pause_for(clock::duration poll_interval) { pause_in_local_queue(poll_interval); }

    // Returns true once the local queue has begun this thread's attempt, or false at `deadline`.
    [[nodiscard]] bool sleep_until_due(clock::time_point deadline) {
        std::unique_lock lock{queues_.mutex};
        for (auto now = clock::now(); now < deadline; now = clock::now()) {
            const auto next_check = queues_.policy.attempt_or_postpone(self_, now);
            if (!next_check) return true;
            self_.changed.wait_until(lock, (std::min)(*next_check, deadline));
        }
        return false;
    }

    local_queues& queues_;
    sleeper self_;
    const wait_limit& limit_;
    wait_policy policy_;
    clock::duration delay_{};
    state state_ = state::waiting;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
