#pragma once

// Adds a mutex, the clock and blocking to queue_policy, whose functions of the same names explain these.

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <tranca/detail/waiting/wait_limit.hpp>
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
    void begin_attempt() noexcept;
    void on_acquired() noexcept { has_acquired_ = true; }
    void on_busy();
    void on_failure() noexcept;

    [[nodiscard]] bool has_been_front() const;
    [[nodiscard]] clock::duration time_at_front() const;

    /// Blocks until the next attempt is due, the deadline has come, or the wait is canceled.
    void pause_for(clock::duration duration, const wait_limit& limit);

private:
    struct sleeper;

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
