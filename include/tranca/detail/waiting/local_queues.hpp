#pragma once

// Adds a mutex, the clock and blocking to queue_policy, whose functions of the same names explain these.

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <string>
#include <type_traits>
#include <vector>

#include <tranca/detail/waiting/queue_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The waiting threads of one connection. This class is thread-safe.
class local_queues {
public:
    void on_release_sent(const std::vector<std::string>& keys) noexcept {
        const std::lock_guard lock{mutex_};
        policy_.on_release_sent(keys, clock::now());
    }

    void on_release_answered(const std::vector<std::string>& keys) noexcept {
        const std::lock_guard lock{mutex_};
        policy_.on_release_answered(keys, clock::now());
    }

private:
    friend class local_waiter;

    std::mutex mutex_;
    queue_policy policy_;
};

/// One thread's wait, which keeps its place in the queue until it is destroyed.
class local_waiter final : private queue_policy::waiter {
public:
    local_waiter(local_queues& all, const wait_terms& wanted) noexcept
        : waiter(wanted), mutex_(all.mutex_), policy_(all.policy_) {}

    ~local_waiter() override {
        if (!line) return;
        const std::lock_guard lock{mutex_};
        policy_.leave(*this, has_acquired_, clock::now());
    }

    [[nodiscard]] bool join_if_busy() {
        const std::lock_guard lock{mutex_};
        return policy_.join_if_busy(*this, clock::now());
    }

    void on_acquired() noexcept { has_acquired_ = true; }

    void on_busy() {
        const std::lock_guard lock{mutex_};
        policy_.on_busy(*this, clock::now());
    }

    void on_failure() noexcept {
        const std::lock_guard lock{mutex_};
        policy_.on_failure(*this);
    }

    /// Returns for how long this thread has been one of those that poll.
    [[nodiscard]] clock::duration time_polling() const {
        const std::lock_guard lock{mutex_};
        return polls_since ? clock::now() - *polls_since : clock::duration::zero();
    }

    /// Blocks until the next attempt is due, the deadline has come, or the wait is canceled.
    template <class Deadline, class Stop>
    void pause_for(clock::duration duration, Deadline deadline, const Stop& stop) {
        constexpr milliseconds stop_interval{50};      // As acquirable promises.
        constexpr milliseconds clock_interval{1'000};  // The deadline may be on a clock that jumps.
        constexpr auto check_interval = std::is_same_v<Stop, never_stop> ? clock_interval : stop_interval;
        queue_policy::begin_pause(*this, duration, clock::now());  // Touches nothing that other threads use.
        while (!stop.stop_requested()) {
            const auto timeout = (std::min)(time_left_until(deadline), check_interval);
            if (timeout <= milliseconds::zero()) return;
            const bool is_due = wait_until_due(clock::now() + timeout);
            if (is_due) return;
        }
    }

private:
    [[nodiscard]] bool wait_until_due(clock::time_point deadline) {
        std::unique_lock lock{mutex_};
        for (auto now = clock::now(); now < deadline; now = clock::now()) {
            const auto next_check = policy_.try_end_pause(*this, now);
            if (!next_check) return true;
            changed_.wait_until(lock, (std::min)(*next_check, deadline));
        }
        return false;
    }

    void notify() noexcept override { changed_.notify_one(); }

    std::mutex& mutex_;
    queue_policy& policy_;
    std::condition_variable changed_;
    bool has_acquired_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
