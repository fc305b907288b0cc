#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include <tranca/detail/basic/holder_store.hpp>
#include <tranca/release_result.hpp>

namespace tranca {
inline namespace v1 {
namespace basic {

/// Holds a lock or a semaphore permit, and releases it at the end of the scope.
///
///     if (auto held = invoices.try_acquire()) {
///         while (has_work() && held.extend()) write_next_invoice();
///     }
///
/// The release is an atomic Lua check-and-delete, so it never frees a lock that now belongs to someone else. The lease
/// is not renewed automatically, so work that may outlast the TTL has to call extend().
///
/// A guard is move-only and not thread-safe. It may outlive its lock object, but not its connection. After fork(), the
/// lock stays with the parent, and the child's copy of the guard is false and releases nothing.
class [[nodiscard]] guard {
public:
    /// Creates an empty guard.
    guard() noexcept = default;

    guard(guard&& other) noexcept = default;

    /// Releases the current lock, and takes over that of `other`.
    guard& operator=(guard&& other) noexcept {
        if (this == &other) return *this;
        release();
        store_ = std::move(other.store_);
        lease_ = std::move(other.lease_);
        return *this;
    }

    /// Calls release().
    ~guard() { release(); }

    /// Returns whether the lock is held and its lease has not expired. This reads only the local clock, so it does not
    /// detect a key that was deleted on the server, as extend() does.
    [[nodiscard]] explicit operator bool() const& noexcept {
        return !is_released() && detail::os::time_with_suspensions() < lease_.end;
    }
    explicit operator bool() const&& = delete;  // Give the guard a name, because a temporary one releases at once.

    /// Returns true if the guard never acquired anything, or was moved from.
    [[nodiscard]] bool empty() const noexcept { return store_ == nullptr; }

    /// Returns true if there is nothing left to release.
    [[nodiscard]] bool is_released() const noexcept {
        return empty() || lease_.is_released || lease_.process != detail::os::process_id();
    }

    /// Returns the time at which the guard turns false unless it is extended, or a past time if it is false.
    [[nodiscard]] clock::time_point safe_until() const noexcept {
        if (is_released()) return (clock::time_point::min)();
        if (lease_.end == (std::chrono::nanoseconds::max)()) return (clock::time_point::max)();
        const auto now = clock::now();
        return now + (lease_.end - detail::os::time_with_suspensions());
    }

    /// Resets the lease to its full TTL in one round trip. For a naive_lock, this only checks that it is still held.
    ///
    /// @return true on success, or false if the lock has been lost. The guard is then false too.
    /// @throws error if Redis is unavailable. The current lease stays valid until it expires.
    bool extend() {
        if (!*this) return false;
        const auto new_end = store_->new_lease_end();
        const bool is_ours = request_extension() == detail::ownership::ours;
        lease_.end = is_ours ? new_end : detail::os::time_with_suspensions();
        return static_cast<bool>(*this);
    }

    /// Releases the lock in one round trip. The guard is false afterwards, whatever the outcome.
    ///
    /// @return the outcome. After release_result::unknown, the lock may remain until its TTL ends.
    release_result release() noexcept {
        if (is_released()) return release_result::not_held;
        const bool was_valid = static_cast<bool>(*this);
        lease_.is_released = true;
        try {
            const auto result = request_release();
            return result == release_result::released && !was_valid ? release_result::expired : result;
        } catch (...) {
            return release_result::unknown;
        }
    }

    /// Gives up the guard without releasing the lock, which then remains until its TTL ends.
    void abandon() noexcept { lease_.is_released = true; }

private:
    friend class acquirable;

    struct lease {
        std::string owner;
        std::chrono::nanoseconds end;  // In terms of time_with_suspensions().
        int process;
        bool is_released;
    };

    guard(std::shared_ptr<const detail::holder_store> store, std::string owner, std::chrono::nanoseconds end) noexcept
        : store_(std::move(store)), lease_{std::move(owner), end, detail::os::process_id(), false} {}

    detail::ownership request_extension() const {
        for (bool is_retry = false;; is_retry = true) {
            try {
                return store_->extend(lease_.owner);
            } catch (const error& failure) {
                if (is_retry || !store_->should_retry(failure))
                    throw store_->cannot("extend", failure, is_retry || failure.in_doubt());
            }
        }
    }

    release_result request_release() const {
        try {
            const auto found = store_->release(lease_.owner);
            if (found == detail::ownership::ours) return release_result::released;
            return found == detail::ownership::foreign ? release_result::taken : release_result::expired;
        } catch (const error& failure) {
            if (!store_->should_retry(failure)) throw;
        }
        // If the retry finds the lock gone, there is no telling whether the first request released it.
        const bool was_ours = store_->release(lease_.owner) == detail::ownership::ours;
        return was_ours ? release_result::released : release_result::unknown;
    }

    std::shared_ptr<const detail::holder_store> store_;
    lease lease_{};
};

}  // namespace basic
}  // namespace v1
}  // namespace tranca
