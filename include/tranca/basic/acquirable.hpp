#pragma once

/// @file
/// The interface that all locks and semaphores of the basic tier share.

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <tranca/basic/connection.hpp>
#include <tranca/basic/guard.hpp>
#include <tranca/detail/basic/backoff.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace basic {

/// The base class of all basic primitives. Each of them implements one attempt, try_claim(), and this class adds
/// waiting, error handling and the guard.
///
/// Waiting clients poll with exponential backoff, so they are not served in FIFO order. A busy lock is reported as an
/// empty guard. A failure ends the wait with an error that names the key, and whose in_doubt() is true if the lock may
/// remain taken until its TTL ends. Locks are not reentrant.
///
/// A primitive is cheap to create and copy, and holds nothing itself. Threads may share it, and a waiting thread
/// does not occupy the connection between its attempts.
class acquirable {
public:
    /// Destroys the primitive. Guards that were acquired through it stay valid.
    virtual ~acquirable() = default;

    /// Waits for as long as the lock is busy.
    ///
    /// @return a guard that holds the lock.
    /// @throws error if Redis is unavailable or rejects a command.
    guard acquire() const { return try_acquire_until((clock::time_point::max)()); }

    /// Makes a single attempt, which is repeated once if a connection that can be replaced turns out to be broken.
    ///
    /// @return a guard that holds the lock, or an empty guard if it is busy.
    /// @throws error if Redis is unavailable or rejects a command.
    guard try_acquire() const { return checked_attempt((milliseconds::max)()); }

    /// Makes at least one attempt, and repeats it until it succeeds or `wait` has passed.
    ///
    /// @param wait The timeout, which is rounded up to milliseconds.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy.
    /// @throws error if Redis is unavailable or rejects a command.
    template <class Rep, class Period>
    guard try_acquire_for(std::chrono::duration<Rep, Period> wait) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)));
    }

    /// Makes at least one attempt, and repeats it until it succeeds or `deadline` has passed. An attempt that
    /// has started is completed, so a slow server delays the return.
    ///
    /// @param deadline The time at which to give up, on any clock.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy.
    /// @throws error if Redis is unavailable or rejects a command.
    template <class Clock, class Duration>
    guard try_acquire_until(std::chrono::time_point<Clock, Duration> deadline) const {
        auto polling = polling_;
        guard held = checked_attempt(detail::time_left_until(deadline));
        while (held.empty()) {
            const auto time_left = detail::time_left_until(deadline);
            if (time_left <= milliseconds::zero()) break;
            std::this_thread::sleep_for(polling.next_pause(time_left));
            held = checked_attempt(milliseconds::zero());  // From now on, this loop does all the waiting.
        }
        return held;
    }

    /// Releases a lock that any thread or process has detached from its guard. Takes one round trip.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return the outcome as for guard::release(), which is release_result::not_held for an empty token.
    release_result release(std::string token) const noexcept {
        if (token.empty()) return release_result::not_held;
        guard held{store_, std::move(token), (std::chrono::nanoseconds::max)()};
        const auto result = held.release();
        held.abandon();  // After a failure, the caller decides whether to try again.
        return result;
    }

    /// Sets the lease of a detached lock to the TTL of this object, counted from before the call. Takes one round trip.
    ///
    /// @param token The result of guard::detach(). A stale, empty or foreign token changes nothing.
    /// @return true on success, or false if the token does not hold the lock.
    /// @throws error if Redis is unavailable. The current lease stays valid until it expires.
    [[nodiscard]] bool extend(const std::string& token) const {
        if (token.empty()) return false;
        const auto lease_end = store_->extend_with_retry(token);
        return detail::os::time_with_suspensions() < lease_end;
    }

    /// Returns the Redis key that records the holders.
    [[nodiscard]] const std::string& main_key() const noexcept { return store_->key; }

protected:
    /// @cond INTERNAL
    acquirable(std::shared_ptr<const detail::holder_store> holders, detail::backoff polling) noexcept
        : store_(std::move(holders)), polling_(polling) {}
    acquirable(const acquirable&) = default;
    acquirable& operator=(const acquirable&) = default;

    [[nodiscard]] const detail::holder_store& store() const noexcept { return *store_; }
    [[nodiscard]] detail::session& redis() const noexcept { return store_->redis; }

    /// Calls try_claim() and wraps its result in a guard. Each call has its own owner token, so that a delayed cleanup
    /// cannot release a later grant.
    guard claim_with_retry() const {
        store_->query([this] { check_permissions(); });
        return store_->with_one_retry([this] { return claim_or_clean_up(store_->new_owner_token()); });
    }
    /// @endcond

private:
    /// Runs the algorithm once, and returns whether the owner token `owner` now holds the lock.
    virtual bool try_claim(const std::string& owner) const = 0;

    /// Returns whether try_claim() is a single command.
    virtual bool is_claim_atomic() const noexcept { return false; }

    /// Makes one attempt. A primitive that has to wait before it can call claim_with_retry() does so for at most
    /// `max_wait`.
    virtual guard attempt(milliseconds /*max_wait*/) const { return claim_with_retry(); }

    guard checked_attempt(milliseconds max_wait) const try {
        guard held = attempt(max_wait);
        if (held.empty() || held) return held;
        const bool may_remain = held.release() == release_result::unknown;
        throw error(errc::timeout, "the lease had expired by the time it was granted",
                    may_remain ? effect::in_doubt : effect::none);
    } catch (const error& failure) {
        throw store_->cannot("acquire", failure);
    }

    // An ACL user without permission for EVAL could acquire a lock but never release it. So the first attempt on a
    // connection starts by releasing an owner token that holds nothing.
    void check_permissions() const {
        auto& is_checked = redis().permissions.may_release(store_->kind());
        if (is_checked) return;
        store_->release(store_->new_owner_token());
        is_checked = true;
    }

    guard claim_or_clean_up(const std::string& owner) const try {
        const auto lease_end = store_->new_lease_end();  // Counted from before the request, so it ends before the TTL.
        const bool is_granted = try_claim(owner) || was_granted_before_resend(owner);
        if (!is_granted) return {};
        return guard{store_, owner, lease_end};
    } catch (const error& failure) {
        if (has_claimed_nothing(failure)) throw;
        const bool is_cleaned_up = try_release(owner);
        const bool may_claim_forever = failure.reason() == errc::timeout && !store_->has_ttl();  // If it arrives late.
        if (is_cleaned_up && !may_claim_forever) throw;
        // A retry would hide that this attempt may leave a lock behind, and might even wait for it.
        throw detail::final_error(failure.reason(), failure.text(), effect::in_doubt);
    }

    // The cleanup would fail for the same reason, and make the outcome look uncertain.
    bool has_claimed_nothing(const error& failure) const noexcept {
        if (!is_claim_atomic() || failure.in_doubt() || redis().may_resend()) return false;
        const auto reason = failure.reason();
        return reason == errc::connect_failed || reason == errc::timeout || reason == errc::authentication ||
               detail::is_server_state(reason);
    }

    // A command that the application's client has resent finds the lock taken by its own first execution. The book's
    // semaphores are not affected, because they rank an owner token after adding it.
    bool was_granted_before_resend(const std::string& owner) const {
        if (!redis().may_resend() || store_->kind() == detail::store_kind::permits) return false;
        return store_->extend(owner) == detail::ownership::ours;
    }

    bool try_release(const std::string& owner) const noexcept try {
        store_->release(owner);
        return true;
    } catch (...) {
        return false;
    }

    std::shared_ptr<const detail::holder_store> store_;
    detail::backoff polling_;
};

}  // namespace basic
}  // namespace TRANCA_ABI
}  // namespace tranca
