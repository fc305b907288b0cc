#pragma once

// The threads and coroutines of a client queue here for a mutex. One at a time has the turn, and waits on the server.
// A holder passes its lease on to the next in the queue, without a round trip.
//
// First come, first served. After 64 holders in a row, or 100 ms, the lock is released for other processes.
// A caller gets `busy` only if this process holds the lock. Otherwise it asks the server once at its deadline.
// A thread that is stalled loses its turn, or the lease that was passed to it, after a ttl at most.

#include <list>
#include <map>
#include <mutex>

#include <tranca/command.hpp>
#include <tranca/detail/runtime/wait_context.hpp>

namespace tranca::inline v2::detail {

class lease;
class protocol;

/// See the top of this file. Thread-safe.
class local_queue {
public:
    /// How a wait in the queue has ended.
    enum class entry {
        turn,          ///< Ask the server, then call end_turn().
        ask_directly,  ///< Ask the server without a turn: the deadline has passed, or there is no queue.
        passed_lease,  ///< Another thread of this process has passed its lease on.
        busy,          ///< Another thread of this process held it until the deadline, or the caller was stopped.
    };

    /// Takes the turn if it is free, no thread holds the lock, and the queue is empty.
    [[nodiscard]] bool try_take_turn() noexcept;

    /// The thread with the turn has asked the server again, so it is not stalled.
    void keep_turn() noexcept { turn_kept_at_ = clock::now(); }

    /// Waits in the queue. Throws the error of fail_endless_waits().
    [[nodiscard]] task<entry> enter(wait_context& requester, clock::time_point deadline, milliseconds ttl,
                                    std::shared_ptr<lease>& passed_lease);

    /// Ends a turn: with the lease that was acquired, or without.
    void end_turn(const std::shared_ptr<lease>& acquired) noexcept;

    /// The thread with the turn cannot reach the server. All waiters without a deadline fail with its error, instead
    /// of one after another.
    void fail_endless_waits(const error& failure) noexcept;

    /// Instead of a release: gives the lock to the first waiter. False: none waits, or create_successor() fails.
    [[nodiscard]] bool pass_on(lease& holder) noexcept;

    /// Call this when a lease is lost, or its release was sent: the next waiter may get the turn.
    void on_lease_ended(const lease& holder) noexcept;

    /// The lease of the thread that holds the lock. Null: there is none.
    [[nodiscard]] std::shared_ptr<lease> holder();

    /// Did the last acquisition have to wait on the server?
    [[nodiscard]] bool is_contended() const noexcept { return is_contended_; }
    void set_contended(bool is_contended) noexcept { is_contended_ = is_contended; }

private:
    struct waiter {
        std::shared_ptr<waker> to_wake;
        clock::time_point deadline;
        std::optional<entry> result{};
        std::shared_ptr<lease> passed_lease{};
        std::optional<error> failure{};
    };

    [[nodiscard]] bool is_held() const noexcept;
    [[nodiscard]] task<entry> wait_in_queue(wait_context& requester, waiter& self, milliseconds turn_life);
    [[nodiscard]] clock::time_point end_turn_if_stalled(milliseconds turn_life) noexcept;
    void assign_turn(std::unique_lock<std::mutex> lock) noexcept;
    void serve_first(std::unique_lock<std::mutex> lock, entry result) noexcept;
    void set_holder(const std::shared_ptr<lease>& held) noexcept;

    std::mutex mutex_;
    std::list<waiter*> waiters_;
    std::weak_ptr<lease> holder_;
    bool is_turn_taken_ = false;
    std::atomic<bool> has_had_waiters_{false};
    std::atomic<bool> is_contended_{false};
    std::atomic<clock::time_point> turn_kept_at_{};
};

/// The queues of a client. Thread-safe.
class queue_registry {
public:
    /// Threads share a queue if their locks have the same name and the same hash of their options.
    [[nodiscard]] std::shared_ptr<per_process<local_queue>> find(const std::shared_ptr<const protocol>& commands,
                                                                 std::size_t options);

    /// The leases that threads of this process have on a name.
    [[nodiscard]] std::vector<std::shared_ptr<lease>> holders(std::string_view name);

private:
    struct registration {
        std::shared_ptr<const protocol> commands;  // the map's string_view points into it
        std::weak_ptr<per_process<local_queue>> queue{};
    };

    std::mutex mutex_;
    std::map<std::pair<std::string_view, std::size_t>, registration> queues_;  // by name and hash of the options
    std::size_t created_since_cleanup_ = 0;                                    // since unused queues were last erased
};

}  // namespace tranca::inline v2::detail
