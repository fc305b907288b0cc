#pragma once

// The guard that holds a lock, and the four ways to acquire one. All locks and semaphores share them.

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <utility>

#include <tranca/command.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca {

namespace detail {
class lease;
class lock;
}  // namespace detail

/// How a release went.
enum class release_result {
    released,  ///< It was ours and is free now.
    expired,   ///< There was nothing left to release: the lease had ended, or it was released before.
    taken,     ///< The key is another owner's, and was left alone.
    unknown,  ///< Not confirmed. A temporary failure is retried in the background; at the latest the ttl ends the lock.
};

/// Holds a lock or a permit, and releases it at the end of the scope.
///
///     tranca::guard held = invoices.acquire();
///     work();
///     if (held) commit();                       // false once the lease has expired, and from then on
///
/// Guarantees
/// - lost() is requested before the key can expire, even if Redis hangs.
/// - The destructor never throws, and takes at most as long as command_timeout.
///
/// Not guaranteed
/// - Exclusion for a process that is paused between `if (held)` and the next line. Pass fence() to the resource, and let the
///   resource refuse smaller numbers.
///
/// To hold it longer, call extend(). Do not acquire it again: `held = lock.acquire()` waits for `held` itself. A mutex
/// without fairness and a quorum_mutex report that as event::kind::waits_for_itself.
/// Thread-safe, except for moving and destroying. Any thread may release it.
class [[nodiscard("a guard that is dropped releases at once")]] guard {
public:
    /// Holds nothing.
    guard() noexcept = default;
    explicit guard(std::shared_ptr<detail::lease> held) noexcept;
    guard(guard && other) noexcept = default;
    guard& operator=(guard&& other) noexcept;
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;

    /// Releases, unless nothing is left to release. Up to one round trip.
    ~guard();

    /// True while it is held and the lease lasts. No I/O.
    [[nodiscard]] explicit operator bool() const& noexcept;
    explicit operator bool() const&& = delete;  // give the guard a name: a temporary one releases at once

    /// True for an empty guard, which try_acquire() returns when the lock is taken. No I/O.
    [[nodiscard]] bool busy() const noexcept { return lease_ == nullptr; }

    /// True if it was released or abandoned, or never held anything. No I/O.
    [[nodiscard]] bool is_released() const noexcept;

    /// When `if (held)` turns false, unless the lease is renewed. No I/O.
    [[nodiscard]] clock::time_point safe_until() const noexcept;

    /// Requested when the lease is lost, but not by a release. Its callbacks run on a thread of the library, or in the call that
    /// finds the loss, such as extend(). They may destroy the guard if no other thread is using it. No I/O.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Larger for every later holder. Empty: the primitive has none. No I/O.
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept;

    /// The numbers of the permits of a numbered semaphore. No I/O.
    [[nodiscard]] std::span<const std::int64_t> permits() const noexcept;

    /// How many replicas acknowledged the grant. For a quorum_mutex: how many servers granted it. No I/O.
    [[nodiscard]] std::int64_t replicas() const noexcept;

    /// Starts the lease anew. False: it is lost for good. Throws error if Redis is unavailable; the lease then runs on as it was.
    /// One round trip.
    bool extend();

    /// Up to one round trip, and at most as long as command_timeout.
    release_result release() noexcept;

    /// Stops renewing without a release: the lock expires after its ttl. No I/O.
    void abandon() noexcept;

    /// Stops renewing. The lock stays taken until `time` after it was acquired, so that other machines do not repeat a short job.
    /// Reports a loss if the lock is gone. Throws error if Redis is unavailable, or if the lock has no ttl. If the request
    /// fails with less than one ttl of `time` left, the lease counts as lost. With more left, renewals resume.
    /// Up to two round trips. Waiters are not woken: they may notice an early expiry some seconds late.
    /// A renewal that got no reply and arrives afterwards resets the expiry to one ttl.
    void release_after(milliseconds time);

    /// For the library.
    [[nodiscard]] const std::shared_ptr<detail::lease>& lease() const noexcept { return lease_; }
    [[nodiscard]] std::shared_ptr<detail::lease> take()&& noexcept { return std::move(lease_); }

private:
    std::shared_ptr<detail::lease> lease_;
};

/// What every lock and semaphore can do.
///
///     if (tranca::guard held = lock.try_acquire_for(5s)) work();       // false: not free within 5 s
///
/// Guarantees
/// - If the lock is taken, you get an empty guard. A failure throws an error that names the key.
/// - A wait ends by its deadline, or command_timeout later if Redis does not reply. It goes on while Redis restarts, fails
///   over, or replies with temporary errors.
/// - A wait that is stopped leaves nothing behind.
/// - After main() has returned, a failed acquire on another thread waits a second before it throws. So the process can exit first.
///
/// Cheap to copy, thread-safe, and holds nothing itself.
class acquirable {
public:
    acquirable(const acquirable&) = default;
    acquirable(acquirable&&) = default;
    acquirable& operator=(const acquirable&) = default;
    acquirable& operator=(acquirable&&) = default;
    ~acquirable();

    /// Waits for as long as it takes. Throws errc::stopped on a stop request (the other forms return an empty guard then). Throws error
    /// if Redis was never reached. Throws errc::timeout if Redis accepts connections, but does not reply to several requests
    /// in a row.
    [[nodiscard]] guard acquire(std::stop_token stop = {}) const;

    /// One attempt. Throws error if Redis is unavailable.
    [[nodiscard]] guard try_acquire() const;

    /// Waits for as long as `wait`, rounded up to milliseconds; zero: one attempt. Throws errc::invalid_argument if it is negative.
    template <class Rep, class Period>
    [[nodiscard]] guard try_acquire_for(std::chrono::duration<Rep, Period> wait, std::stop_token stop = {}) const {
        const auto rounded = ceil_milliseconds(wait);
        detail::require_not_negative(rounded, "the wait");
        return try_acquire_until(deadline_after(rounded), std::move(stop));
    }

    /// Waits until `deadline`; one in the past: one attempt.
    [[nodiscard]] guard try_acquire_until(clock::time_point deadline, std::stop_token stop = {}) const;

    /// Its key in Redis. No I/O.
    [[nodiscard]] const key& main_key() const noexcept;

    void lock() const = delete;         // std::lock_guard and its like need a tranca::lockable{primitive}
    void unlock() const = delete;       // see tranca::lockable
    bool try_lock() const = delete;     // see tranca::lockable
    void lock_shared() const = delete;  // std::shared_lock needs a tranca::lockable{primitive}

    /// For the library.
    [[nodiscard]] const std::shared_ptr<const detail::lock>& impl() const noexcept { return impl_; }

protected:
    explicit acquirable(std::shared_ptr<const detail::lock> impl) noexcept;

private:
    std::shared_ptr<const detail::lock> impl_;
};

}  // namespace tranca
