#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include <tranca/detail/fifo/fifo_wait.hpp>
#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/waiting/local_queues.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Everything that happens between the attempts of one wait. wait_policy decides whether it goes on and how often it
/// polls, and the local queue decides whether it is this thread's turn. If the lock has a queue on the server, the
/// thread then takes a ticket.
class lock_wait {
public:
    lock_wait(const holder_store& store, poll_schedule polling, std::int64_t max_holders, const wait_limit& limit)
        : limit_(limit),
          queue_(store.queue()),
          polling_(polling),
          policy_(polling, store.client().can_reconnect, store.has_ttl()),
          local_(store.waiters(), {store.keys, max_holders, polling, store.client().max_requests, queue_ != nullptr}) {}

    /// Blocks until the first attempt is due, which is at once unless other threads have just found the lock busy.
    void begin() {
        const bool is_busy = local_.join_if_busy();
        if (!is_busy) return;
        policy_.on_busy();
        pause_for(polling_.pause_after({}));
    }

    /// Blocks until the next attempt is due, or the wait is over. Throws as wait_policy::next_pause() does.
    void pause() {
        if (limit_.is_stopped()) return;
        const auto duration = policy_.next_pause(local_.time_at_front(), limit_.time_left());
        const auto delay = std::exchange(delay_, {});
        if (duration) pause_for((std::max)(*duration, delay));
        else has_timed_out_ = true;
    }

    [[nodiscard]] bool is_over() const { return has_timed_out_ || limit_.is_stopped(); }

    [[nodiscard]] bool has_time_left() const { return limit_.time_left() > milliseconds::zero(); }

    [[nodiscard]] ticket* place() noexcept { return ticket_ ? &*ticket_ : nullptr; }

    void delay_next_poll(clock::duration at_least) noexcept { delay_ = at_least; }

    void on_acquired() noexcept { local_.on_acquired(); }

    void on_busy() {
        local_.on_busy();
        policy_.on_busy();
    }

    /// Throws if the failure ends the wait.
    void on_failure(const error& failure) {
        if (is_migration(failure)) local_.on_busy();  // Joins the queue, without which the thread cannot pause.
        else local_.on_failure();
        policy_.on_failure(failure);
    }

private:
    void pause_for(clock::duration duration) {
        if (ticket_) return pause_with_ticket(duration);
        local_.pause_for(duration, limit_);
        if (queue_ != nullptr && local_.has_been_front()) ticket_.emplace(*queue_, arrival_);
    }

    void pause_with_ticket(clock::duration duration) {
        const bool has_blocked = ticket_->block(limit_);
        if (has_blocked) local_.begin_attempt();
        else local_.pause_for((std::min)(duration, ticket_->longest_pause(polling_)), limit_);
    }

    const wait_limit& limit_;
    const ticket_queue* const queue_;
    const clock::time_point arrival_ = clock::now();
    const poll_schedule polling_;
    wait_policy policy_;
    local_waiter local_;
    std::optional<ticket> ticket_;  // Is withdrawn before the next thread is told to take its own.
    clock::duration delay_{};
    bool has_timed_out_ = false;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
