#pragma once

#include <tranca/detail/waiting/local_queues.hpp>

#include <algorithm>
#include <condition_variable>

#include <tranca/detail/waiting/queue_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE local_queues::local_queues() : policy_(std::make_unique<queue_policy>()) {}
TRANCA_INLINE local_queues::~local_queues() = default;

TRANCA_INLINE void local_queues::on_release_sent(const std::vector<std::string>& keys) noexcept {
    const std::lock_guard lock{mutex_};
    policy_->on_release_sent(keys, clock::now());
}

TRANCA_INLINE void local_queues::on_release_answered(const std::vector<std::string>& keys) noexcept {
    const std::lock_guard lock{mutex_};
    policy_->on_release_answered(keys, clock::now());
}

struct local_waiter::sleeper final : queue_policy::waiter {
    using waiter::waiter;
    void notify() noexcept override { changed.notify_one(); }

    std::condition_variable changed;
};

TRANCA_INLINE local_waiter::local_waiter(local_queues& all, const wait_terms& wanted)
    : mutex_(all.mutex_), policy_(*all.policy_), self_(std::make_unique<sleeper>(wanted)) {}

TRANCA_INLINE local_waiter::~local_waiter() {
    if (!self_->line) return;
    const std::lock_guard lock{mutex_};
    policy_.leave(*self_, has_acquired_, clock::now());
}

TRANCA_INLINE bool local_waiter::join_if_busy() {
    const std::lock_guard lock{mutex_};
    return policy_.join_if_busy(*self_, clock::now());
}

TRANCA_INLINE void local_waiter::on_busy() {
    const std::lock_guard lock{mutex_};
    policy_.on_busy(*self_, clock::now());
}

TRANCA_INLINE void local_waiter::on_failure() noexcept {
    const std::lock_guard lock{mutex_};
    policy_.on_failure(*self_);
}

TRANCA_INLINE bool local_waiter::has_been_front() const { return self_->front_since.has_value(); }

TRANCA_INLINE clock::duration local_waiter::time_at_front() const {
    return self_->front_since ? clock::now() - *self_->front_since : clock::duration::zero();
}

// The limit may run code of the application, so it is checked without the mutex.
TRANCA_INLINE void local_waiter::pause_for(clock::duration duration, const wait_limit& limit) {
    queue_policy::begin_pause(*self_, duration, clock::now());  // Touches nothing that other threads use.
    while (!limit.is_stopped()) {
        const auto timeout = (std::min)(limit.time_left(), limit.check_interval);
        if (timeout <= milliseconds::zero()) return begin_attempt();
        const bool is_due = wait_until_due(clock::now() + timeout);
        if (is_due) return;
    }
}

TRANCA_INLINE void local_waiter::begin_attempt() noexcept {
    const std::lock_guard lock{mutex_};
    queue_policy::begin_attempt(*self_, clock::now());
}

TRANCA_INLINE bool local_waiter::wait_until_due(clock::time_point deadline) {
    std::unique_lock lock{mutex_};
    for (auto now = clock::now(); now < deadline; now = clock::now()) {
        const auto next_check = policy_.attempt_or_postpone(*self_, now);
        if (!next_check) return true;  // The attempt has begun.
        self_->changed.wait_until(lock, (std::min)(*next_check, deadline));
    }
    return false;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
