#pragma once

/// @file
/// The interface that all locks and semaphores share.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/connection.hpp>
#include <tranca/detail/util/lock_name.hpp>
#include <tranca/detail/waiting/lock_wait.hpp>
#include <tranca/guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class lockable_state;

/// The key of a read_write_lock contains "readers" while it is shared. A lock of any type would take that word for an
/// owner token, and releasing or shortening it would let a writer in beside the readers.
[[nodiscard]] inline bool may_be_owner_token(std::string_view token) noexcept {
    return !token.empty() && token != "readers";
}
}  // namespace detail

/// The base class of all locks and semaphores, which provides the ways to acquire them.
///
/// @code
/// const tranca::px_lock invoices{connection, "invoices"};
/// if (const auto held = invoices.try_acquire_for(5s)) do_work();
/// @endcode
///
/// acquire() waits for as long as the lock is busy. try_acquire() makes one attempt, and try_acquire_for() and
/// try_acquire_until() wait until a deadline. These three return an empty guard if the lock has stayed busy. No lock is
/// reentrant, so a thread that acquires its own lock again waits like any other.
///
/// If a request to Redis fails, the call throws an error that names the lock's key. But a wait that has already found
/// the lock busy retries after a temporary error, such as a restart of Redis, and throws only if Redis is still failing
/// at the deadline.
///
/// To cancel a wait, pass a C++20 `std::stop_token`, or any object with a thread-safe `stop_requested()`, as the last
/// argument. acquire() then throws, and the two functions with a deadline return an empty guard.
///
/// Threads on the same connection wait for a lock in the order of their arrival. Only fifo_lock and read_write_lock
/// also keep an order between processes.
///
/// A lock object only describes the lock, whereas a guard holds it. The lock object is cheap to create and copy, and
/// threads may share it, but it must outlive every call on it.
///
/// "Polling" and "Retries" in docs/limits.md have the exceptions to the rules on order and errors.
class acquirable {
public:
    /// Says who has a lock and for how much longer. The holder() of a lock returns this in one round trip, or
    /// std::nullopt if the lock is free. It throws if Redis is unavailable or rejects a command, such as PTTL.
    ///
    /// Use it for diagnosis, and never to decide whether to proceed, because the answer may already be outdated.
    /// Passing the token to release() frees a stuck lock, but does not stop its holder.
    struct holder_info {
        std::string owner_token;                ///< A guard::owner_token(), or another library's value. It is
                                                ///< "readers", which releases nothing, while readers share the lock.
        std::optional<milliseconds> remaining;  ///< The rest of the TTL, or std::nullopt if the key has none.
    };

    /// Destroys the primitive. Guards that were acquired through it stay valid.
    virtual ~acquirable() = default;

    /// Waits for as long as the lock is busy.
    ///
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock.
    /// @throws error with errc::stopped if the wait is canceled, so that the caller cannot go on without the lock.
    /// @throws error if Redis is unavailable at the first attempt, or rejects a command permanently.
    template <class Stop = detail::never_stop>
    guard acquire(const Stop& stop = {}) const {
        guard held = try_acquire_until((clock::time_point::max)(), stop);
        if (!held.empty()) return held;
        const auto outcome = store_->has_unconfirmed_releases() ? effect::in_doubt : effect::none;
        throw store_->cannot("acquire", {errc::stopped, "the wait was canceled", outcome});
    }

    /// Makes a single attempt, without waiting for a holder or for other threads. A stale connection is replaced if
    /// possible. A guarded_semaphore may wait for its helper lock, and a redlock may vote again.
    ///
    /// @return a guard that holds the lock, or an empty guard if it is busy.
    /// @throws error if Redis is unavailable or rejects a command.
    guard try_acquire() const {
        return with_events([this] { return try_acquire_without_events(*this); });
    }

    /// Makes an attempt, and repeats it until it succeeds or `wait` has passed.
    ///
    /// @param wait The timeout, which is rounded up to milliseconds.
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy or the wait was canceled.
    /// @throws error if Redis is unavailable at the first or the last attempt, or rejects a command permanently.
    template <class Rep, class Period, class Stop = detail::never_stop>
    guard try_acquire_for(std::chrono::duration<Rep, Period> wait, const Stop& stop = {}) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)), stop);
    }

    /// Makes an attempt, and repeats it until it succeeds or `deadline` has passed. An attempt that
    /// has started is completed, so a slow server delays the return.
    ///
    /// @param deadline The time at which to give up, on any clock.
    /// @param stop Cancels the wait.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy or the wait was canceled.
    /// @throws error if Redis is unavailable at the first or the last attempt, or rejects a command permanently.
    template <class Clock, class Duration, class Stop = detail::never_stop>
    guard try_acquire_until(std::chrono::time_point<Clock, Duration> deadline, const Stop& stop = {}) const {
        return with_events([&] { return wait_until({deadline, stop}); });
    }

    /// Releases a lock that any thread or process has detached from its guard. Takes one round trip.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return the outcome as for guard::release(), which is release_result::not_held for an empty token or "readers".
    ///     After release_result::unknown, only a redlock repeats the release later, so call this again.
    release_result release(std::string token) const noexcept {
        if (!detail::may_be_owner_token(token)) return release_result::not_held;
        try {
            return store_->release(token).in_time();
        } catch (...) {
            return release_result::unknown;  // It is not repeated later, because someone may go on using the token.
        }
    }

    /// Sets the lease of a detached lock to the TTL of this object, counted from before the call. Takes one round trip.
    /// A shorter TTL shortens an exclusive lock, but never a permit or a read lock.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return true on success, or false if the token does not hold the lock.
    /// @throws error if Redis is unavailable. The current lease stays valid, unless the request has shortened it.
    [[nodiscard]] bool extend(const std::string& token) const {
        if (!detail::may_be_owner_token(token)) return false;
        const auto lease_end = store_->extend(token, std::nullopt);
        return detail::os::time_with_suspensions() < lease_end;
    }

    /// Returns the Redis key that records the holders.
    [[nodiscard]] const std::string& main_key() const noexcept { return store_->key; }

    /// Deleted because std::lock_guard and similar types need the lockable adapter.
    void lock() const = delete;  // Wrap the lock in a lockable.

protected:
    /// @cond INTERNAL
    acquirable(std::shared_ptr<const detail::holder_store> holders, detail::poll_schedule polling) noexcept
        : store_(std::move(holders)), polling_(polling) {}
    acquirable(const acquirable&) = default;
    acquirable& operator=(const acquirable&) = default;

    /// Returns the store that was passed to the constructor, which must be a `Store`.
    template <class Store>
    [[nodiscard]] const Store& store_as() const noexcept {
        return static_cast<const Store&>(*store_);
    }

    guard make_guard(std::string owner, std::chrono::nanoseconds lease_end, std::optional<std::uint64_t> fence,
                     std::optional<reply> replies = {}) const noexcept {
        return {store_, std::move(owner), lease_end, std::move(replies), fence};
    }

    [[nodiscard]] detail::wait_terms terms_of_wait() const noexcept;

    /// Makes attempts until one succeeds, or returns an empty guard once `wait` is over.
    guard repeat_attempts(detail::lock_wait& wait) const;

    static guard try_acquire_without_events(const acquirable& primitive);

    static bool is_expired(const guard& held) noexcept { return !held.empty() && !held; }

    /// Releases a new guard and throws errc::timeout if its lease has already ended.
    static void require_unexpired(guard& held);
    /// @endcond

private:
    friend class detail::lockable_state;

    /// Does the work of try_acquire_until(), without its events.
    virtual guard wait_until(const detail::wait_limit& limit) const;

    /// Calls `acquire`, and reports its events. The guard reports the later events of the hold.
    template <class Acquire>
    guard with_events(const Acquire& acquire) const {
        if (!store_->client().on_event) return acquire();
        detail::acquire_reporter reporter{*store_};
        try {
            guard held = acquire();
            if (held.empty()) reporter.on_busy();
            else held.lease_.events = reporter.on_acquired();
            return held;
        } catch (const error& failure) {
            reporter.on_failure(failure);
            throw;
        }
    }

    /// Makes one attempt, and returns an empty guard if the lock is busy. `wait` is null in try_acquire().
    virtual guard attempt(detail::lock_wait* wait) const = 0;

    /// Returns the wait_terms::group_size of this primitive.
    virtual std::int64_t wait_group_size() const noexcept { return 1; }

    std::shared_ptr<const detail::holder_store> store_;
    detail::poll_schedule polling_;
};

namespace detail {

[[nodiscard]] inline std::string describe(const acquirable::holder_info& holder) {
    const auto token = printable(holder.owner_token, 500);
    if (!holder.remaining) return token + " (no TTL)";
    return token + " (expires in " + std::to_string(holder.remaining->count()) + " ms)";
}

}  // namespace detail

/// Writes the owner token and the remaining TTL, as in `TOKEN (expires in 9500 ms)`. Control characters are escaped.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream,
                                             const acquirable::holder_info& holder) {
    return stream << detail::describe(holder);
}

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/acquirable.ipp>
#endif
