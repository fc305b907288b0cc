#pragma once

/// @file
/// The interface that all managed locks and semaphores share.

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <memory>
#include <stop_token>
#include <utility>

#include <tranca/detail/util/lock_name.hpp>
#include <tranca/error.hpp>
#include <tranca/managed/guard.hpp>
#include <tranca/managed/inspect.hpp>
#include <tranca/managed/key.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
class lock;
}  // namespace detail

/// The base class of all managed locks and semaphores.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// if (tranca::managed::guard held = invoices.try_acquire_for(5s)) do_work();  // Skipped if it stays busy for 5 s.
/// @endcode
///
/// A busy lock is reported as an empty guard, whereas a failure throws an error that names the key. A wait continues
/// while Redis restarts, hangs, fails over or replies with temporary errors. It ends by its deadline, or up to
/// endpoint::command_timeout later if Redis does not reply. The deadline also applies to DNS resolution and connecting,
/// although even a very short wait allows 250 ms for them.
///
/// Cancel a wait with a stop token, which leaves nothing behind on the server. Calling pthread_cancel() on a thread
/// that is inside the library aborts the process. A thread that outlives main() must be prepared for errc::stopped,
/// which is thrown once a static client has been destroyed.
///
/// This class is thread-safe and cheap to copy. An object only refers to a lock, and it is the guard that holds it.
class TRANCA_API acquirable {
public:
    /// Creates another handle to the same lock.
    acquirable(const acquirable&) = default;

    /// Moves a handle. The source can then only be assigned to or destroyed.
    acquirable(acquirable&&) = default;

    /// Makes this handle refer to another lock. Existing guards are not affected.
    acquirable& operator=(const acquirable&) = default;

    /// Moves another handle into this one. Existing guards are not affected.
    acquirable& operator=(acquirable&&) = default;

    /// Destroys the handle. Guards that were acquired through it stay valid.
    ~acquirable();

    /// Waits without a deadline until the lock is acquired.
    ///
    /// Once the client has reached Redis, a later outage does not end the wait. It is reported as
    /// event::kind::server_unavailable instead.
    ///
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock.
    /// @throws error with errc::stopped if the wait is canceled or the client is destroyed, or with another code if
    ///     Redis has never been reached or a retry cannot help.
    [[nodiscard]] guard acquire(std::stop_token stop = {}) const;

    /// Makes a single attempt to acquire the lock.
    ///
    /// @return a guard that holds the lock, or an empty guard if it is busy.
    /// @throws error if Redis is unavailable or rejects a command.
    [[nodiscard]] guard try_acquire() const;

    /// Waits for the lock for a limited time.
    ///
    /// @param wait The timeout, which is rounded up to milliseconds. Zero or less makes a single attempt.
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy or the wait was canceled.
    /// @throws error if Redis is still unavailable at the deadline, a retry cannot help, or the client is destroyed.
    template <class Rep, class Period>
    [[nodiscard]] guard try_acquire_for(std::chrono::duration<Rep, Period> wait, std::stop_token stop = {}) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)), std::move(stop));
    }

    /// Waits for the lock until a deadline.
    ///
    /// @param deadline The time at which to give up. A time in the past makes a single attempt.
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy or the wait was canceled.
    /// @throws error as try_acquire_for() does.
    [[nodiscard]] guard try_acquire_until(clock::time_point deadline, std::stop_token stop = {}) const;

    /// Waits for the lock until a deadline on any clock. If that clock is set back, the additional wait starts at the
    /// back of the queue.
    ///
    /// @param deadline The time at which to give up. A time in the past makes a single attempt.
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy or the wait was canceled.
    /// @throws error as try_acquire_for() does.
    template <class Clock, class Duration>
    [[nodiscard]] guard try_acquire_until(std::chrono::time_point<Clock, Duration> deadline,
                                          const std::stop_token& stop = {}) const {
        for (;;) {
            auto held = try_acquire_for(detail::time_left_until(deadline), stop);
            if (!held.empty() || stop.stop_requested() || detail::time_left_until(deadline).count() <= 0) return held;
        }
    }

    /// Reads the current holders and the number of waiters, in one round trip per key.
    ///
    /// @return a snapshot of the lock. It combines all names of a multi_mutex, and shows a quorum_mutex as held only
    ///     if a majority of all masters responds and names the same holder.
    /// @throws error if Redis is unavailable, or with errc::wrong_type if the key does not hold a lock.
    [[nodiscard]] lock_state inspect() const;

    /// Returns the lock's Redis key. For a multi_mutex, this is the first key in sorted order.
    [[nodiscard]] const key& main_key() const noexcept;

    /// Deleted because std::lock_guard and similar types need the lockable adapter.
    void lock() const = delete;  // Wrap the lock in a lockable.

    /// Deleted in favor of guard::release() and lockable::unlock().
    void unlock() const = delete;  // Wrap the lock in a lockable.

    /// Deleted in favor of try_acquire() and lockable::try_lock().
    bool try_lock() const = delete;  // Wrap the lock in a lockable.

    /// Deleted because std::shared_lock needs the lockable adapter.
    void lock_shared() const = delete;  // Wrap the lock in a lockable.

protected:
    /// @cond INTERNAL
    explicit acquirable(std::shared_ptr<const detail::lock> impl) noexcept;
    /// @endcond

private:
    friend struct detail::internals;

    std::shared_ptr<const detail::lock> impl_;
    std::shared_ptr<void> event_scope_;  // See client_state::open_event_scope().
};

}  // namespace tranca::inline TRANCA_ABI::managed
