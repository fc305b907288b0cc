#pragma once

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <exception>
#include <string>

#include <tranca/detail/fifo/fifo_stores.hpp>
#include <tranca/detail/waiting/lock_wait.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

static_assert(2 * (ticket_renewal_interval + block_overrun) < ticket_lifetime,
              "a ticket must survive one missed renewal");

/// What a waiter for a fifo_lock or read_lock does between two claims.
///
/// As for every lock, the waiting threads of one connection first line up in a local queue. A thread gets its ticket
/// when it reaches the front of that queue, so hundreds of threads need only a few tickets and sockets. From then on,
/// it blocks on the server until it is woken or has to renew its ticket. If blocking is impossible, it polls.
class fifo_wait final : public lock_wait {
public:
    fifo_wait(const fifo_store& store, const wait_terms& terms, const wait_limit& limit)
        : lock_wait(store.waiters(), terms, limit), store_(store) {}

    /// Withdraws the ticket of a wait that has timed out or was canceled. Only afterward does the destructor of the
    /// base class let the next thread of the local queue take a ticket. A granted claim has already removed the ticket,
    /// and after a failed claim it is left to expire.
    ~fifo_wait() override {
        if (status_ == ticket_status::none || status_ == ticket_status::unconfirmed) return;
        try {
            store_.redis.command({"EVAL", withdraw_ticket_script(), "2", store_.queue_key, store_.seen_key, ticket_});
        } catch (const std::exception&) {
            // The ticket expires soon anyway.
        }
    }

    [[nodiscard]] bool has_ticket() const noexcept { return status_ != ticket_status::none; }

    /// Returns the command that adds or renews the ticket, and takes the lock if it is the ticket's turn.
    [[nodiscard]] arguments begin_claim(const std::string& owner) {
        assert(has_ticket());
        status_ = ticket_status::unconfirmed;
        const std::chrono::duration<double, std::milli> waited = clock::now() - arrival_;
        return store_.ticket_claim_command(owner, ticket_, waited.count());
    }

    /// Records that the claim has left the ticket in the queue, with `rank` tickets ahead of it.
    void on_queued(std::int64_t rank, bool can_be_woken) noexcept {
        status_ = can_be_woken ? ticket_status::wakeable : ticket_status::polling;
        if (rank != rank_) last_advance_ = clock::now();
        rank_ = rank;
    }

private:
    enum class ticket_status {
        none,         // The thread has not reached the front of the local queue.
        unconfirmed,  // The ticket is new, or its last claim is under way, was granted or has failed.
        polling,      // The ticket is in the queue, but the server does not permit waking it.
        wakeable,     // The ticket is in the queue, and a release will wake it in its turn.
    };

    void pause_for(clock::duration poll_interval) override {
        if (!has_ticket()) return wait_for_ticket(poll_interval);
        const bool has_blocked = block_on_server();
        if (has_blocked) announce_attempt();
        else pause_in_local_queue((std::min)(poll_interval, longest_poll_interval()));
    }

    // For a lock with tickets, the local queue ends the pause as soon as the thread is its front.
    void wait_for_ticket(clock::duration poll_interval) {
        pause_in_local_queue(poll_interval);
        if (!may_take_ticket()) return;  // The deadline has come, or the wait was canceled.
        ticket_ = store_.new_ticket();
        last_advance_ = clock::now();
        status_ = ticket_status::unconfirmed;
    }

    // Blocks until the ticket is woken or has to be renewed, or the wait is canceled. Returns false if the thread has
    // to poll instead, because the deadline is too near for the server's timer, no context can be spared, or BLPOP
    // fails.
    //
    // BLPOP can end up to block_overrun (100 ms) after its timeout, which delays a renewal or a cancellation.
    //
    // The next claim is not pipelined behind BLPOP. If it were, a process that is paused while it waits would get the
    // lock, and keep it for a whole TTL.
    [[nodiscard]] bool block_on_server() const {
        constexpr milliseconds shortest_block{10};  // Redis 6.2 treats a timeout of 0.001 s as no timeout.
        if (status_ != ticket_status::wakeable) return false;
        const auto& limit = caller_limit();
        const auto renewal = clock::now() + ticket_renewal_interval;
        while (!limit.is_stopped() && renewal - clock::now() >= shortest_block) {
            const auto time_left = limit.time_left();
            if (time_left < block_overrun + shortest_block) return false;
            const auto time = (std::min)({ticket_renewal_interval, limit.check_interval, time_left - block_overrun});
            const arguments pop{"BLPOP", store_.queue_key + ':' + ticket_, std::chrono::duration<double>{time}.count()};
            const auto popped = store_.redis.try_blocking(words_of(pop), time);
            if (!popped) return false;
            const bool is_woken = !popped->is_nil();
            if (is_woken) break;
        }
        return true;
    }

    // An ordinary waiter polls less often the longer it has waited. Here, a free lock stays idle until the first ticket
    // polls. So the interval starts anew whenever the ticket advances, and is shortest at the front of the queue.
    [[nodiscard]] clock::duration longest_poll_interval() const noexcept {
        if (status_ == ticket_status::unconfirmed) return ticket_renewal_interval;
        const auto pause = polling().fifo_pause_after(clock::now() - last_advance_);
        const auto per_rank = std::min<clock::duration>(pause, ticket_renewal_interval);
        return std::min<clock::duration>(per_rank * (rank_ + 1), ticket_renewal_interval);
    }

    const fifo_store& store_;
    const clock::time_point arrival_ = clock::now();
    std::string ticket_;
    ticket_status status_ = ticket_status::none;
    std::int64_t rank_ = 0;
    clock::time_point last_advance_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
