#pragma once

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
inline namespace v1 {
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
        for (bool is_retry = false;; is_retry = true) {
            // Each attempt has its own owner token, so that a delayed cleanup cannot release a later grant.
            const auto owner = detail::random_token();
            bool has_sent_claim = false;
            try {
                prepare_connection(owner);
                has_sent_claim = true;
                return attempt(owner);
            } catch (const error& failure) {
                const bool is_cleaned_up = !has_sent_claim || try_release(owner);
                if (is_cleaned_up && !is_retry && store_->should_retry(failure)) continue;
                // A request without a reply may still reach the server after the cleanup.
                throw store_->cannot("acquire", failure,
                                     !is_cleaned_up || is_retry || (has_sent_claim && failure.in_doubt()));
            }
        }
    }

    /// Calls try_acquire() at least once, and repeats it until it succeeds or `wait` has passed.
    template <class Rep, class Period>
    guard try_acquire_for(std::chrono::duration<Rep, Period> wait) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)));
    }

    /// Calls try_acquire() at least once, and repeats it until it succeeds or `deadline` has passed. An attempt that
    /// has started is completed, so a slow server delays the return.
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
    void prepare_connection(const std::string& unused_owner) const {
        redis().connect();
        if (redis().may_run_scripts_) return;
        store_->release(unused_owner);
        redis().may_run_scripts_ = true;
    }

    guard attempt(const std::string& owner) const {
        const auto lease_end = store_->new_lease_end();  // Counted from before the request, so it ends before the TTL.
        if (!try_claim(owner)) return {};
        if (detail::os::time_with_suspensions() >= lease_end)
            throw error(errc::timeout, "the lease had expired by the time it was granted");
        return guard{store_, owner, lease_end};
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
}  // namespace v1
}  // namespace tranca
