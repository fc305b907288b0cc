#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/waiting/local_queues.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Everything that happens between the attempts of one wait. wait_policy decides whether it goes on and how often it
/// polls, and the local queue decides whether it is this thread's turn.
class lock_wait {
public:
    lock_wait(const holder_store& store, poll_schedule polling, std::int64_t max_holders, const wait_limit& limit)
        : limit_(limit),
          polling_(polling),
          policy_(polling, store.client().can_reconnect, store.has_ttl()),
          local_(store.waiters(), {store.keys, max_holders, polling, store.client().max_requests}) {}

    /// Blocks until the first attempt is due, which is at once unless other threads have just found the lock busy.
    void begin() {
        const bool is_busy = local_.join_if_busy();
        if (!is_busy) return;
        policy_.on_busy();
        local_.pause_for(polling_.pause_after({}), limit_);
    }

    /// Blocks until the next attempt is due, or the wait is over. Throws as wait_policy::next_pause() does.
    void pause() {
        if (limit_.is_stopped()) return;
        const auto duration = policy_.next_pause(local_.time_at_front(), limit_.time_left());
        const auto delay = std::exchange(delay_, {});
        if (duration) local_.pause_for((std::max)(*duration, delay), limit_);
        else has_timed_out_ = true;
    }

    [[nodiscard]] bool is_over() const { return has_timed_out_ || limit_.is_stopped(); }

    void delay_next_poll(clock::duration at_least) noexcept { delay_ = at_least; }

    void on_acquired() noexcept { local_.on_acquired(); }

    void on_busy() {
        local_.on_busy();
        policy_.on_busy();
    }

    /// Throws if the failure ends the wait.
    void on_failure(const error& failure) {
        local_.on_failure();
        policy_.on_failure(failure);
    }

private:
    const wait_limit& limit_;
    const poll_schedule polling_;
    wait_policy policy_;
    local_waiter local_;
    clock::duration delay_{};
    bool has_timed_out_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
