#pragma once

// Bounds the number of tickets that one client keeps in the queue of a semaphore or shared_mutex, because refreshing
// them would otherwise occupy the server. Further waiters stay in this process, and are admitted in FIFO order.
//
// Waiting here must not cost a waiter its chance, which takes three rules:
// - Short waits have their own, larger allowance. Their tickets end before they need many refreshes.
// - Each weight is sure of a share of the allowance, because the server skips a waiter that is heavier than the limit.
// - When a ticket has come too late, the next one goes to the waiter with the most time left. Under overload, FIFO
//   order would give every ticket to a waiter that is about to time out.
//
//     ticket_limiter::place place{limiter, key, weight, requester, deadline};
//     if (co_await place.wait_for_admission()) run_the_driver();

#include <list>
#include <map>
#include <mutex>

#include <tranca/error.hpp>
#include <tranca/managed/detail/runtime/wait_context.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// All members are thread-safe.
class ticket_limiter {
public:
    class place;

    explicit ticket_limiter(std::size_t max_tickets) noexcept : max_tickets_(max_tickets) {}

private:
    using place_list = std::list<place*>;

    // Each place is in one of the lists of its lock and weight.
    struct lock_waiters {
        place_list waiting;    // In order of arrival.
        place_list admitted;   // In order of their last activity.
        place_list uncounted;  // Stalled, or about to end.

        // The outcome of the latest request, which waiters report if they reach their deadline in this process.
        bool is_busy = false;  // Also true for a grant after a wait.
        std::optional<error> failure{};
    };
    using weight_map = std::map<std::int64_t, lock_waiters>;
    using lock_map = std::map<std::pair<std::string, bool>, weight_map>;  // By key, and by whether the waits are short.

    const std::size_t max_tickets_;
    std::mutex mutex_;  // Guards locks_ and all places. Wakers are called under it.
    lock_map locks_;
};

/// The position of one acquisition, from its start to its end.
class ticket_limiter::place {
public:
    place(ticket_limiter& limiter, std::string_view key, std::int64_t weight, wait_context& requester,
          clock::time_point deadline);
    ~place();
    place(const place&) = delete;
    place& operator=(const place&) = delete;

    /// Returns true once the acquisition may contact the server, and false if it was stopped or the lock is known to be
    /// busy at its deadline. Throws if the server is known to be failing at the deadline, or after
    /// fail_untimed_waits().
    [[nodiscard]] task<bool> wait_for_admission();

    /// These record the outcome of a request, which also shows that the waiter is not stalled.
    void on_reply(bool was_busy) noexcept;
    void on_failure(const error& failure) noexcept;

    /// Fails the local waiters without a deadline, which would otherwise find the server unreachable batch by batch.
    void fail_untimed_waits(const error& failure);

private:
    // These require the mutex.
    [[nodiscard]] lock_waiters& waiters() const noexcept { return weight_->second; }
    void move_to(place_list& target) noexcept;
    void mark_active() noexcept;
    void admit(place& next, clock::time_point now) noexcept;
    void admit_waiters() noexcept;
    [[nodiscard]] bool has_free_ticket() const noexcept;

    ticket_limiter& limiter_;
    wait_context& requester_;
    const clock::time_point deadline_;
    const bool is_short_;
    lock_map::iterator lock_;
    weight_map::iterator weight_;
    bool was_held_back_ = false;
    place_list* list_ = nullptr;
    place_list::iterator position_;
    clock::time_point active_at_{};
    std::shared_ptr<const error> failure_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
