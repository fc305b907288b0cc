#pragma once

#include <cstdint>
#include <string>

#include <tranca/detail/protocol/helper_key.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/waiting/wait_limit.hpp>
#include <tranca/detail/waiting/wait_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The queue of a fifo_lock on the server, which fifo/fifo_scripts.hpp describes.
struct ticket_queue {
    enum class role : char { reader = 'r', writer = 'w' };

    session& redis;
    role side;
    const std::string& lock_key;
    std::string key = helper_key(lock_key, "waiters");
    std::string seen_key = helper_key(lock_key, "waiters-seen");

    /// A holder's scripts append this to the lock's key. If they declared the queue, which is usually missing, a
    /// Cluster would reject them while their hash slot migrates.
    std::string suffix = key.substr(lock_key.size());
};

/// The place of one wait in a ticket_queue, which each claim renews and the destructor gives up.
class ticket {
public:
    ticket(const ticket_queue& queue, clock::time_point arrival);
    ticket(const ticket&) = delete;
    ~ticket();

    [[nodiscard]] const std::string& id() const noexcept { return id_; }
    [[nodiscard]] std::chrono::duration<double, std::milli> time_waited() const { return clock::now() - arrival_; }

    void on_claim_sent() noexcept { state_ = state::unqueued; }
    void on_queued(std::int64_t rank, bool can_be_woken) noexcept;

    /// Blocks on the server until a release wakes this ticket, or it is time to renew it. Returns false if the caller
    /// has to poll instead. This claims nothing, because a paused waiter would then hold the lock for a whole TTL.
    [[nodiscard]] bool block(const wait_limit& limit) const;

    [[nodiscard]] clock::duration longest_pause(const poll_schedule& polling) const noexcept;

private:
    enum class state {
        unqueued,  // The last claim was granted or has failed.
        polling,
        wakeable,
    };

    static constexpr milliseconds renewal_interval{600};

    const ticket_queue& queue_;
    const clock::time_point arrival_;
    const std::string id_;
    state state_ = state::unqueued;
    std::int64_t rank_ = 0;
    clock::time_point last_advance_ = clock::now();
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/fifo/ticket.ipp>
#endif
