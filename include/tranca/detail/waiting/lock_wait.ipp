#pragma once

#include <tranca/detail/waiting/lock_wait.hpp>

#include <algorithm>
#include <condition_variable>
#include <utility>

#include <tranca/detail/waiting/queue_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE local_queues::local_queues() : policy(std::make_unique<queue_policy>()) {}
TRANCA_INLINE local_queues::~local_queues() = default;

TRANCA_INLINE void local_queues::on_release_sent(const std::vector<std::string>& keys) noexcept {
    const std::lock_guard lock{mutex};
    policy->on_release_sent(keys, clock::now());
}

TRANCA_INLINE void local_queues::on_release_answered(const std::vector<std::string>& keys) noexcept {
    const std::lock_guard lock{mutex};
    policy->on_release_answered(keys, clock::now());
}

struct lock_wait::sleeper final : queue_policy::waiter {
    using waiter::waiter;
    void notify() noexcept override { changed.notify_one(); }

    std::condition_variable changed;
};

TRANCA_INLINE lock_wait::lock_wait(local_queues& queues, const wait_terms& terms, const wait_limit& limit)
    : queues_(queues),
      self_(std::make_unique<sleeper>(terms)),
      limit_(limit),
      policy_(terms.polling, terms.can_reconnect, terms.has_ttl) {}

TRANCA_INLINE lock_wait::~lock_wait() {
    if (!self_->line) return;
    const std::lock_guard lock{queues_.mutex};
    queues_.policy->leave(*self_, state_ == state::acquired, clock::now());
}

TRANCA_INLINE void lock_wait::begin() {
    std::unique_lock lock{queues_.mutex};
    const bool is_busy = queues_.policy->join_if_busy(*self_, clock::now());
    lock.unlock();
    if (!is_busy) return;
    policy_.on_busy();
    pause_for(polling().pause_after({}));
}

TRANCA_INLINE void lock_wait::pause() {
    if (limit_.is_stopped()) return;
    const auto time_at_front = self_->front_since ? clock::now() - *self_->front_since : clock::duration::zero();
    const auto duration = policy_.next_pause(time_at_front, limit_.time_left());
    const auto delay = std::exchange(delay_, {});
    if (duration) pause_for((std::max)(*duration, delay));
    else state_ = state::timed_out;
}

TRANCA_INLINE void lock_wait::on_busy() {
    policy_.on_busy();
    const std::lock_guard lock{queues_.mutex};
    queues_.policy->on_busy(*self_, clock::now());
}

TRANCA_INLINE void lock_wait::on_failure(const error& failure) {
    // A wait goes on even if its first attempt meets a slot migration. A thread can only pause in the local queue,
    // so it then joins that queue as if the lock were busy.
    std::unique_lock lock{queues_.mutex};
    if (is_migration(failure)) queues_.policy->on_busy(*self_, clock::now());
    else queues_.policy->on_failure(*self_);
    lock.unlock();
    policy_.on_failure(failure);
}

TRANCA_INLINE void lock_wait::pause_in_local_queue(clock::duration poll_interval) {
    queue_policy::begin_pause(*self_, poll_interval, clock::now());  // Touches nothing that other threads use.
    // The limit calls the application's clock and stop token, so it is checked without the mutex.
    while (!limit_.is_stopped()) {
        const auto timeout = (std::min)(limit_.time_left(), limit_.check_interval);
        if (timeout <= milliseconds::zero()) return announce_attempt();
        const bool is_due = sleep_until_due(clock::now() + timeout);
        if (is_due) return;
    }
}

// Returns true once the local queue has begun this thread's attempt, or false at `deadline`.
TRANCA_INLINE bool lock_wait::sleep_until_due(clock::time_point deadline) {
    std::unique_lock lock{queues_.mutex};
    for (auto now = clock::now(); now < deadline; now = clock::now()) {
        const auto next = queues_.policy->attempt_or_postpone(*self_, now);
        if (std::holds_alternative<queue_policy::attempt_begun>(next)) return true;
        self_->changed.wait_until(lock, (std::min)(std::get<queue_policy::postponed>(next).until, deadline));
    }
    return false;
}

TRANCA_INLINE void lock_wait::announce_attempt() noexcept {
    const std::lock_guard lock{queues_.mutex};
    queue_policy::begin_attempt(*self_, clock::now());
}

TRANCA_INLINE bool lock_wait::may_take_ticket() const noexcept { return self_->may_take_ticket; }

TRANCA_INLINE const poll_schedule& lock_wait::polling() const noexcept { return self_->terms.polling; }

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
