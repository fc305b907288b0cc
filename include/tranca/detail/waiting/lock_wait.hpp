#pragma once

// This directory decides when a thread that waits for a busy lock makes its next attempt. The loop of attempts is
// acquirable::repeat_attempts(), and lock_wait is everything that happens between them. It reads the clock and blocks,
// but leaves the decisions to two state machines:
//
// - wait_policy.hpp is about one thread: how long it pauses, and whether a failure ends its wait.
// - queue_policy.hpp is about all threads of a connection. Those that want the same lock form a *local queue*, in which
//   only the front polls.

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

/// The queue_policy of one connection, and the mutex that protects it. Waiting threads use both through lock_wait.
struct local_queues {
    local_queues();
    ~local_queues();

    void on_release_sent(const std::vector<std::string>& keys) noexcept;
    void on_release_answered(const std::vector<std::string>& keys) noexcept;

    std::mutex mutex;
    const std::unique_ptr<queue_policy> policy;
};

/// One thread's wait. Once the thread has joined the local queue, it keeps its place until this object is destroyed.
class lock_wait {
public:
    lock_wait(local_queues& queues, const wait_terms& terms, const wait_limit& limit);

    virtual ~lock_wait();

    /// Blocks until the first attempt is due, which is at once unless other threads have just found the lock busy.
    void begin();

    /// Blocks until the next attempt is due, or the wait is over. Throws as wait_policy::next_pause() does.
    void pause();

    [[nodiscard]] bool is_over() const { return state_ != state::waiting || limit_.is_stopped(); }

    [[nodiscard]] bool has_time_left() const { return limit_.time_left() > milliseconds::zero(); }

    /// Makes the next pause last `at_least`. A redlock uses this to back off after a split vote.
    void delay_next_poll(clock::duration at_least) noexcept { delay_ = at_least; }

    void on_acquired() noexcept { state_ = state::acquired; }

    void on_busy();

    /// Throws if the failure ends the wait.
    void on_failure(const error& failure);

protected:
    /// Blocks until the local queue lets this thread make an attempt, the deadline has come, or the wait is canceled.
    /// The front of the queue pauses for `poll_interval`, or less if another thread of the connection releases the
    /// lock.
    void pause_in_local_queue(clock::duration poll_interval);

    /// Tells the local queue that this thread starts an attempt without having asked for its turn.
    void announce_attempt() noexcept;

    [[nodiscard]] bool may_take_ticket() const noexcept;
    [[nodiscard]] const poll_schedule& polling() const noexcept;
    [[nodiscard]] const wait_limit& caller_limit() const noexcept { return limit_; }

private:
    enum class state { waiting, acquired, timed_out };

    struct sleeper;

    // fifo_wait overrides this function in order to block on the server instead.
    virtual void pause_for(clock::duration poll_interval) { pause_in_local_queue(poll_interval); }

    [[nodiscard]] bool sleep_until_due(clock::time_point deadline);

    local_queues& queues_;
    const std::unique_ptr<sleeper> self_;  // This thread's entry in the local queue.
    const wait_limit& limit_;
    wait_policy policy_;
    clock::duration delay_{};
    state state_ = state::waiting;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/waiting/lock_wait.ipp>
#endif
