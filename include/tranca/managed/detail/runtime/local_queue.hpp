#pragma once

// The in-process FIFO queue for a mutex. Of all the threads and coroutines of a client that want the mutex, only one
// waits on the server, which is called having the turn. A holder passes its lease directly to the next local waiter,
// which saves a round trip. After 64 consecutive holders or 100 ms, it releases the lock so that other processes do not
// starve.
//
// A waiter that reaches its deadline is told that the lock is busy only if this process holds it. Otherwise it makes
// one attempt on the server. A stalled thread loses its turn, or a lease that was passed to it, within about one TTL.

#include <list>
#include <map>
#include <mutex>

#include <tranca/managed/detail/runtime/wait_context.hpp>
#include <tranca/managed/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class lease;
class protocol;

/// All members are thread-safe.
class local_queue {
public:
    /// The outcome of a wait in the queue.
    enum class entry {
        turn,    ///< The caller must request the lock from the server, and then call end_turn().
        bypass,  ///< The caller requests the lock without the turn: the deadline has passed, or there is no queue.
        passed_lease,  ///< Another thread of this process has passed its lease on.
        not_acquired,  ///< This process held the lock until the deadline, or the caller was stopped.
    };

    /// Takes the turn if it is free, no thread holds the lock, and the queue is empty.
    [[nodiscard]] bool try_take_turn() noexcept;

    /// Records that the waiter with the turn is still making progress.
    void keep_turn() noexcept { turn_kept_at_ = clock::now(); }

    /// Waits in the queue. Throws the error that is passed to fail_untimed_waits().
    [[nodiscard]] task<entry> enter(wait_context& requester, clock::time_point deadline, milliseconds ttl,
                                    std::shared_ptr<lease>& passed_lease);

    /// Gives up the turn. `acquired` is the new lease, or null if the lock was not acquired.
    void end_turn(const std::shared_ptr<lease>& acquired) noexcept;

    /// Fails all waiters that have no deadline. The waiter with the turn calls this when the server is unreachable, so
    /// that the others do not each have to discover that in sequence.
    void fail_untimed_waits(const error& failure) noexcept;

    /// Passes the lock to the first waiter instead of releasing it. Returns false if nobody is waiting or
    /// lease::create_successor() does not allow it.
    [[nodiscard]] bool pass_on(lease& holder) noexcept;

    /// Gives the next waiter the turn. Must be called when a lease is lost or its release has been queued.
    void on_lease_ended(const lease& holder) noexcept;

    [[nodiscard]] bool has_waiters() noexcept;

    /// Returns the lease of the local holder, or null if there is none.
    [[nodiscard]] std::shared_ptr<lease> holder();

    /// Returns whether the last acquisition had to wait on the server.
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
    [[nodiscard]] task<entry> wait_in_queue(wait_context& requester, waiter& self, milliseconds turn_timeout);
    [[nodiscard]] clock::time_point end_turn_if_stalled(milliseconds turn_timeout) noexcept;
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

    /// Returns the leases that the local queues for this key know of.
    [[nodiscard]] std::vector<std::shared_ptr<lease>> holders(std::string_view name);

private:
    struct registration {
        std::shared_ptr<const protocol> commands;  // Owns the string that the map's key points to.
        std::weak_ptr<per_process<local_queue>> queue{};
    };

    std::mutex mutex_;
    std::map<std::pair<std::string_view, std::size_t>, registration> queues_;  // Keyed by name and options hash.
    std::size_t created_since_cleanup_ = 0;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
