#pragma once

/// @file
/// The interface that all locks and semaphores share.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <tranca/connection.hpp>
#include <tranca/detail/leases/claim_requests.hpp>
#include <tranca/detail/util/lock_name.hpp>
#include <tranca/detail/waiting/local_queues.hpp>
#include <tranca/guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class lockable_state;
}

/// The base class of all locks and semaphores. Each of them implements its algorithm in try_claim(), and this class
/// adds waiting, error handling and the guard.
///
/// The threads of one connection that wait for the same lock form a FIFO queue. Only the first of them polls, or up to
/// eight for a semaphore, and more rarely as time goes on. The first attempt of a wait and the one at its deadline may
/// overtake the queue. There is no order between connections or processes.
///
/// A busy lock is reported as an empty guard. A failure is an error that names the key, and whose in_doubt() is true if
/// the lock may remain taken until the connection's next lock operation or the end of its TTL. Locks are not reentrant.
///
/// A wait fails fast until it has found the lock busy, or has joined a queue that just has. After that, it survives
/// temporary errors until its deadline, unless they break a borrowed context or leave a naive_lock in doubt. To cancel
/// it, pass a `std::stop_token` or any other object with a thread-safe `stop_requested()`. That is checked before each
/// attempt, and at least every 50 ms in between.
///
/// A primitive is cheap to create and copy, and holds nothing itself. Threads may share it, and a waiting thread
/// does not occupy the connection between its attempts. It must outlive the calls on it.
class acquirable {
public:
    /// The result of holder(), which says who has a lock and for how much longer.
    struct holder_info {
        std::string owner_token;                ///< The value of the key, which ends in a host name and process ID.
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
        const auto outcome = store_->unconfirmed().empty() ? effect::none : effect::in_doubt;
        throw store_->cannot("acquire", {errc::stopped, "the wait was canceled", outcome});
    }

    /// Makes a single attempt, without waiting for a holder or for other threads. A stale connection is replaced if
    /// possible.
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
        return with_events([&] { return wait_until(deadline, stop); });
    }

    /// Releases a lock that any thread or process has detached from its guard. Takes one round trip.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return the outcome as for guard::release(), which is release_result::not_held for an empty token. After
    ///     release_result::unknown, the connection does not repeat the release later, so call this again.
    release_result release(std::string token) const noexcept {
        if (token.empty()) return release_result::not_held;
        guard held{store_, std::move(token), (std::chrono::nanoseconds::max)()};
        held.lease_.may_release_later = false;  // After a failure, someone may go on using the token.
        const auto result = held.release();
        held.abandon();
        return result;
    }

    /// Sets the lease of a detached lock to the TTL of this object, counted from before the call. Takes one round trip.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return true on success, or false if the token does not hold the lock.
    /// @throws error if Redis is unavailable. The current lease stays valid until it expires.
    [[nodiscard]] bool extend(const std::string& token) const {
        if (token.empty()) return false;
        const auto lease_end = store_->extend_lease(token);
        return detail::os::time_with_suspensions() < lease_end;
    }

    /// Returns the Redis key that records the holders.
    [[nodiscard]] const std::string& main_key() const noexcept { return store_->key; }

    /// Deleted because std::lock_guard and similar types need the lockable adapter.
    void lock() const = delete;  // Wrap the lock in a lockable.

protected:
    /// Asks Redis who holds the lock, in one round trip. This is public in the locks that have one key.
    ///
    /// Use it for diagnosis, and never to decide whether to proceed, because the answer may already be outdated.
    /// Passing the token to release() frees a stuck lock, but does not stop its holder.
    ///
    /// @return the holder, or std::nullopt if the lock is free.
    /// @throws error if Redis is unavailable or rejects a command, such as PTTL for an ACL user without that
    ///     permission.
    [[nodiscard]] std::optional<holder_info> holder() const;

    /// @cond INTERNAL
    acquirable(std::shared_ptr<const detail::holder_store> holders, detail::poll_schedule polling) noexcept
        : store_(std::move(holders)), polling_(polling) {}
    acquirable(const acquirable&) = default;
    acquirable& operator=(const acquirable&) = default;

    [[nodiscard]] const detail::holder_store& store() const noexcept { return *store_; }

    /// Makes one attempt, and returns an empty guard if the lock is busy.
    guard attempt() const {
        check_permissions();
        const auto kind = store_->has_ttl() ? detail::operation::repeatable : detail::operation::claim_without_ttl;
        auto recovery = store_->begin(kind);
        bool has_second_chance = true;
        for (;;) {
            // Each run has its own owner token, so that a delayed cleanup cannot release a later grant. The lease
            // counts from before the request, so that it ends before the TTL.
            const auto owner = store_->new_owner_token();
            const auto lease_end = store_->new_lease_end();
            const auto earlier_releases = store_->unconfirmed().finished_count();

            detail::claim_requests requests{*store_, owner};
            guard held;
            try {
                const bool is_granted = try_claim(requests, owner) || was_granted_before_resend(requests, owner);
                if (is_granted) held = guard{store_, owner, lease_end, std::move(requests.replies), requests.fence};
            } catch (const error& failure) {
                const bool may_be_granted = failure.in_doubt() || requests.has_begun();
                if (may_be_granted) store_->release_later(owner);
                const bool may_retry =
                    recovery.on_failure(may_be_granted ? detail::with_effect(failure, effect::in_doubt) : failure);
                if (may_retry) continue;
                // After a timeout, the claim may still arrive later than its cleanup.
                const bool is_cleaned_up = store_->unconfirmed().empty() && failure.reason() != errc::timeout;
                throw detail::with_effect(failure, is_cleaned_up ? effect::none : recovery.outcome());
            }
            recovery.on_success();  // Repeats the unconfirmed releases.

            // One of those releases may have freed the lock, or connecting may have used up the lease.
            const bool may_be_free_now = held.empty() && store_->unconfirmed().finished_count() != earlier_releases;
            if (has_second_chance && (may_be_free_now || is_expired(held))) {
                has_second_chance = false;
                continue;  // The destructor of `held` releases an expired lock.
            }
            require_unexpired(held);
            return held;
        }
    }

    static guard try_acquire_without_events(const acquirable& primitive);

    static bool is_expired(const guard& held) noexcept { return !held.empty() && !held; }

    /// Releases a new guard and throws errc::timeout if its lease has already ended.
    static void require_unexpired(guard& held);
    /// @endcond

private:
    friend class detail::lockable_state;

    /// Does the work of try_acquire_until(), without its events.
    template <class Deadline, class Stop>
    guard wait_until(Deadline deadline, const Stop& stop) const {
        detail::wait_policy waiting{polling_, store_->redis.can_reconnect(), store_->has_ttl()};
        detail::local_waiter waiter{store_->waiters(),
                                    {store_->keys, max_holders(), polling_, store_->redis.max_requests()}};
        const bool is_known_to_be_busy = waiter.join_if_busy();
        if (is_known_to_be_busy) {
            waiting.on_busy();
            waiter.pause_for(polling_.pause_after({}), deadline, stop);
        }
        while (!stop.stop_requested()) {
            try {
                guard held = run_attempt(false);
                if (!held.empty()) {
                    waiter.on_acquired();
                    return held;
                }
                waiter.on_busy();
                waiting.on_busy();
            } catch (const error& failure) {
                waiter.on_failure();
                waiting.on_failure(store_->cannot("acquire", failure));
            }
            if (stop.stop_requested()) break;
            const auto pause = waiting.next_pause(waiter.time_polling(), detail::time_left_until(deadline));
            if (!pause) break;
            waiter.pause_for(*pause, deadline, stop);
        }
        return {};
    }

    /// Calls `acquire`, and reports its events. Those of the hold are then up to the guard.
    template <class Acquire>
    guard with_events(const Acquire& acquire) const {
        if (!store_->event_handler()) return acquire();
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

    /// Runs the algorithm once, and returns whether the owner token `owner` now holds the lock.
    virtual bool try_claim(detail::claim_requests& redis, const std::string& owner) const = 0;

    /// Returns whether `owner` holds the lock after all, although try_claim() has found it busy.
    virtual bool confirm_claim(detail::claim_requests& /*redis*/, const std::string& owner) const {
        return store_->extend(owner) == detail::ownership::ours;
    }

    /// Lets guarded_semaphore take its helper lock around an attempt. `may_wait` allows it to wait briefly for that.
    virtual guard run_attempt(bool /*may_wait*/) const { return attempt(); }

    virtual std::int64_t max_holders() const noexcept { return 1; }

    void check_permissions() const;
    bool was_granted_before_resend(detail::claim_requests& redis, const std::string& owner) const;

    std::shared_ptr<const detail::holder_store> store_;
    detail::poll_schedule polling_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/acquirable.ipp>
#endif
