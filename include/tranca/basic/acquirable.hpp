#pragma once

/// @file
/// The interface that all locks and semaphores of the basic tier share.

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include <tranca/basic/connection.hpp>
#include <tranca/basic/guard.hpp>
#include <tranca/detail/basic/random_token.hpp>

namespace tranca {
inline namespace v2_1 {
namespace basic {

/// The base class of the six basic primitives. Each of them implements one attempt, try_claim(), and this class adds
/// waiting, error handling and the guard.
///
/// Waiting clients poll, so they are not served in FIFO order. A busy lock is reported as an empty guard. A failure
/// ends the wait with an error that names the key, and whose in_doubt() is true if the lock may remain taken until its
/// TTL ends. Locks are not reentrant.
///
/// A primitive is cheap to create and copy, and holds nothing itself. It is not thread-safe, because its connection
/// is not.
class acquirable {
public:
    /// Destroys the primitive. Guards that were acquired through it stay valid.
    virtual ~acquirable() = default;

    /// Waits for as long as the lock is busy.
    ///
    /// @return a guard that holds the lock.
    /// @throws error if Redis is unavailable or rejects a command.
    guard acquire() const { return try_acquire_until((clock::time_point::max)()); }

    /// Makes a single attempt, which is repeated once if an owned connection turns out to have been closed.
    ///
    /// @return a guard that holds the lock, or an empty guard if it is busy.
    /// @throws error if Redis is unavailable or rejects a command.
    guard try_acquire() const {
        return store_->with_one_retry("acquire", [this] {
            prepare_connection();
            return attempt(detail::random_token());
        });
    }

    /// Calls try_acquire() at least once, and repeats it until it succeeds or `wait` has passed.
    ///
    /// @param wait The timeout, which is rounded up to milliseconds.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy.
    /// @throws error if Redis is unavailable or rejects a command.
    template <class Rep, class Period>
    guard try_acquire_for(std::chrono::duration<Rep, Period> wait) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)));
    }

    /// Calls try_acquire() at least once, and repeats it until it succeeds or `deadline` has passed. An attempt that
    /// has started is completed, so a slow server delays the return.
    ///
    /// @param deadline The time at which to give up, on any clock.
    /// @return a guard that holds the lock, or an empty guard if it stayed busy.
    /// @throws error if Redis is unavailable or rejects a command.
    template <class Clock, class Duration>
    guard try_acquire_until(std::chrono::time_point<Clock, Duration> deadline) const {
        for (;;) {
            if (auto held = try_acquire(); !held.empty()) return held;
            const auto time_left = detail::time_left_until(deadline);
            if (time_left <= milliseconds::zero()) return {};
            std::this_thread::sleep_for((std::min)(poll_, time_left));
        }
    }

    /// Returns the Redis key that records the holders.
    [[nodiscard]] const std::string& main_key() const noexcept { return store_->key; }

protected:
    /// @cond INTERNAL
    acquirable(std::shared_ptr<const detail::holder_store> store, milliseconds poll)
        : store_(std::move(store)), poll_(poll) {
        detail::require_positive(poll, "poll");
    }
    acquirable(const acquirable&) = default;
    acquirable& operator=(const acquirable&) = default;

    [[nodiscard]] connection& redis() const noexcept { return store_->redis; }
    /// @endcond

private:
    /// Runs the algorithm once, and returns whether the owner token `owner` now holds the lock.
    virtual bool try_claim(const std::string& owner) const = 0;

    // An ACL user without permission for EVAL could acquire a lock but never release it. So the first attempt on a
    // connection starts by releasing an owner token that holds nothing.
    void prepare_connection() const try {
        redis().connect();
        if (redis().releasable_key_types_.count(store_->key_type()) > 0) return;
        store_->release(detail::random_token());
        redis().releasable_key_types_.insert(store_->key_type());
    } catch (const error& failure) {
        throw error(failure.reason(), failure.text(), effect::none);  // Nothing has been claimed yet.
    }

    // Each attempt has its own owner token, so that a delayed cleanup cannot release a later grant.
    guard attempt(const std::string& owner) const try {
        const auto lease_end = store_->new_lease_end();  // Counted from before the request, so it ends before the TTL.
        if (!try_claim(owner)) return {};
        if (detail::os::time_with_suspensions() >= lease_end)
            throw error(errc::timeout, "the lease had expired by the time it was granted");
        return guard{store_, owner, lease_end};
    } catch (const error& failure) {
        if (try_release(owner)) throw;
        // Reconnecting has not helped, and a retry might wait for the lock that this attempt has left behind.
        const auto reason = store_->should_retry(failure) ? errc::connect_failed : failure.reason();
        throw error(reason, failure.text(), effect::in_doubt);
    }

    bool try_release(const std::string& owner) const noexcept try {
        store_->release(owner);
        return true;
    } catch (...) {
        return false;
    }

    std::shared_ptr<const detail::holder_store> store_;
    milliseconds poll_;
};

}  // namespace basic
}  // namespace v2_1
}  // namespace tranca
