#pragma once

// The threads and coroutines of a client queue here for a name, so that only one at a time sends requests for it.
//
//     auto entry = co_await queue->enter(requester, deadline);
//     if (entry.turn) ...                       // ask the server, then end_turn(acquired)
//     else if (entry.must_ask) ...              // ask the server once, beside the thread that has the turn
//     else if (entry.passed_lease) ...          // another thread of this process has passed its lock on
//     else if (entry.failure) throw *entry.failure;
//     else ...                                  // taken until the deadline, or stopped
//
// First come, first served. After 64 holders in a row, a lock is released for other processes. enter() returns "taken"
// only if this process holds the lock, or if the server has just refused it: an older reply says nothing about a server
// that may be gone since.

#include <deque>
#include <map>
#include <mutex>

#include <tranca/command.hpp>
#include <tranca/detail/runtime/caller.hpp>
#include <tranca/error.hpp>

namespace tranca::detail {

class lease;

/// See the top of this file. Thread-safe.
class local_queue {
public:
    struct entry {
        bool turn = false;
        bool must_ask = false;
        std::shared_ptr<lease> passed_lease{};
        std::optional<error> failure{};
    };

    /// Waits for a turn. Past the deadline, waits only for the pending reply to another thread.
    [[nodiscard]] task<entry> enter(caller& requester, clock::time_point deadline);

    /// Did the server refuse any attempt during the previous turn?
    [[nodiscard]] bool is_contended() const noexcept { return is_contended_; }

    /// Would enter() return a turn at once?
    [[nodiscard]] bool is_idle();

    [[nodiscard]] bool has_overdue_waiter();

    /// The lease of the thread that holds the lock. Null: there is none.
    [[nodiscard]] std::shared_ptr<lease> holder();

    /// A thread that asked the server, with or without a turn, reports: the lock is taken, or the attempt failed.
    void on_refusal() noexcept;
    void on_failure(const error& failure) noexcept;

    /// The thread with the turn gives up. All waiters without a deadline fail with its error, instead of one after another.
    void on_giving_up(const error& failure) noexcept;

    /// Ends a turn: with the lease that was acquired, or without.
    void end_turn(const std::shared_ptr<lease>& acquired) noexcept;

    /// Instead of a release: gives the lock to the first waiting thread. False: none waits, or create_successor() fails.
    [[nodiscard]] bool pass_on(lease& holder) noexcept;

    /// Call this when a lease is released or lost: the next waiter may get the turn.
    void on_lease_ended(const lease& holder) noexcept;

private:
    struct waiter {
        const caller& requester;
        std::shared_ptr<waker> to_wake;
        clock::time_point deadline;
        std::optional<entry> got{};
    };

    [[nodiscard]] bool is_held() const noexcept;
    [[nodiscard]] bool is_turn_free() const noexcept { return !is_turn_taken_ && waiters_.empty() && !is_held(); }
    [[nodiscard]] bool leave_if_over(waiter& mine) noexcept;
    void end_waits(clock::time_point first, clock::time_point last, const std::optional<error>& failure) noexcept;
    void assign_turn(std::unique_lock<std::mutex> lock) noexcept;
    void serve_first(std::unique_lock<std::mutex> lock, entry got) noexcept;
    void set_holder(const std::shared_ptr<lease>& held) noexcept;

    std::mutex mutex_;
    std::deque<waiter*> waiters_;
    bool is_turn_taken_ = false;  // a thread has its turn
    bool is_refused_ = false;     // the server refused an attempt: the thread with the turn may be asleep
    std::atomic<bool> is_contended_{false};
    std::weak_ptr<lease> holder_;
};

/// The queues of a client. Thread-safe.
class queue_registry {
public:
    /// Threads share a queue if their locks have the same name and `options_key`, which describes the options that must be equal.
    [[nodiscard]] std::shared_ptr<per_process<local_queue>> find(const key& name, std::string options_key);

    /// The leases that threads of this process have on a name.
    [[nodiscard]] std::vector<std::shared_ptr<lease>> holders(std::string_view name);

private:
    std::mutex mutex_;
    std::map<std::pair<std::string, std::string>, std::weak_ptr<per_process<local_queue>>> queues_;
    std::size_t created_since_cleanup_ = 0;  // since unused queues were last erased
};

}  // namespace tranca::detail
