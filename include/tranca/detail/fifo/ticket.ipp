#pragma once

#include <tranca/detail/fifo/fifo_wait.hpp>

#include <tranca/detail/fifo/fifo_scripts.hpp>
#include <tranca/detail/leases/random_token.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE ticket::ticket(const ticket_queue& queue, clock::time_point arrival)
    : queue_(queue), arrival_(arrival), id_(static_cast<char>(queue.side) + labeled_token()) {}

TRANCA_INLINE ticket::~ticket() {
    if (state_ == state::unqueued) return;
    try {
        const auto script = std::string{wake_function}.append(withdraw_ticket);
        queue_.redis.command({"EVAL", script, "2", queue_.key, queue_.seen_key, id_});
    } catch (const std::exception&) {
        // The ticket expires soon anyway.
    }
}

TRANCA_INLINE void ticket::on_queued(std::int64_t rank, bool can_be_woken) noexcept {
    state_ = can_be_woken ? state::wakeable : state::polling;
    if (rank != rank_) last_advance_ = clock::now();
    rank_ = rank;
}

TRANCA_INLINE bool ticket::block(const wait_limit& limit) const {
    constexpr milliseconds shortest_block{10};  // Redis 6.2 takes 0.001 s for "forever".
    if (state_ != state::wakeable) return false;
    const auto renewal = clock::now() + renewal_interval;
    while (!limit.is_stopped() && renewal - clock::now() >= shortest_block) {
        const auto time_left = limit.time_left();
        if (time_left < block_overrun + shortest_block) return false;
        const auto time = (std::min)({renewal_interval, limit.check_interval, time_left - block_overrun});
        const arguments pop{"BLPOP", queue_.key + ':' + id_, std::chrono::duration<double>{time}.count()};
        const auto popped = queue_.redis.try_blocking(words_of(pop), time);
        if (!popped) return false;
        if (!popped->is_nil()) break;
    }
    return true;
}

// The lock stands idle until the first ticket polls, so that one must be the quickest, although it has waited longest.
TRANCA_INLINE clock::duration ticket::longest_pause(const poll_schedule& polling) const noexcept {
    if (state_ == state::unqueued) return renewal_interval;
    const auto per_rank =
        std::min<clock::duration>(polling.pause_after(clock::now() - last_advance_), renewal_interval);
    return std::min<clock::duration>(per_rank * (rank_ + 1), renewal_interval);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
