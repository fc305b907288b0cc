#pragma once

// Adds a mutex, the clock and blocking to queue_policy, whose functions of the same names explain these.

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <type_traits>
#include <vector>

#include <tranca/detail/waiting/wait_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

class queue_policy;

/// The waiting threads of one connection. This class is thread-safe.
class local_queues {
public:
    local_queues();
    ~local_queues();

    void on_release_sent(const std::vector<std::string>& keys) noexcept;
    void on_release_answered(const std::vector<std::string>& keys) noexcept;

private:
    friend class local_waiter;

    std::mutex mutex_;
    std::unique_ptr<queue_policy> policy_;
};

/// One thread's wait, which keeps its place in the queue until it is destroyed.
class local_waiter {
public:
    local_waiter(local_queues& all, const wait_terms& wanted);
    ~local_waiter();

    [[nodiscard]] bool join_if_busy();
    void on_acquired() noexcept { has_acquired_ = true; }
    void on_busy();
    void on_failure() noexcept;

    /// Returns for how long this thread has been one of those that poll.
    [[nodiscard]] clock::duration time_polling() const;

    /// Blocks until the next attempt is due, the deadline has come, or the wait is canceled.
    template <class Deadline, class Stop>
    void pause_for(clock::duration duration, Deadline deadline, const Stop& stop) {
        constexpr milliseconds stop_interval{50};      // As acquirable promises.
        constexpr milliseconds clock_interval{1'000};  // The deadline may be on a clock that jumps.
        constexpr auto check_interval = std::is_same_v<Stop, never_stop> ? clock_interval : stop_interval;
        begin_pause(duration);
        while (!stop.stop_requested()) {
            const auto timeout = (std::min)(time_left_until(deadline), check_interval);
            if (timeout <= milliseconds::zero()) return;
            const bool is_due = wait_until_due(clock::now() + timeout);
            if (is_due) return;
        }
    }

private:
    struct sleeper;

    void begin_pause(clock::duration duration) noexcept;
    [[nodiscard]] bool wait_until_due(clock::time_point deadline);

    std::mutex& mutex_;
    queue_policy& policy_;
    std::unique_ptr<sleeper> self_;
    bool has_acquired_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/waiting/local_queues.ipp>
#endif
