#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string_view>
#include <utility>

#include <tranca/options.hpp>

namespace tranca {

namespace detail {
class lease;
}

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
/// - lost() is requested before the key can expire, even if Redis hangs or the callbacks of other leases are slow.
/// - Time in which the machine was suspended counts. `if (held)` knows at once, lost() within a quarter of a second.
/// - No slow thread, callback or value keeps the lease from being renewed.
/// - The destructor never throws, and takes at most as long as command_timeout.
///
/// Not guaranteed
/// - Exclusion for a process that is paused between `if (held)` and the next line. Pass fence() to the resource, and
///   let the resource refuse smaller numbers.
///
/// To hold it longer, call extend(). Do not acquire it again: `held = lock.acquire()` waits for `held` itself.
/// acquire() reports that as event::kind::waits_for_itself.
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

    /// Requested when the lease is lost, but not by a release. Its callbacks run on a thread of the library, or in the
    /// call that finds the loss, such as extend(). They may destroy the guard if no other thread is using it. No I/O.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Larger for every later holder. Empty: the primitive has none, or has several names. No I/O.
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept;

    /// The fence of one name of a multi_mutex, without its prefix. Empty: the lock has no such name. No I/O.
    [[nodiscard]] std::optional<std::uint64_t> fence(std::string_view name) const noexcept;

    /// The numbers of the permits of a numbered semaphore. No I/O.
    [[nodiscard]] std::span<const std::int64_t> permits() const noexcept;

    /// How many replicas acknowledged the grant. For a quorum_mutex: how many servers granted it. No I/O.
    [[nodiscard]] std::int64_t replicas() const noexcept;

    /// Starts the lease anew. False: it is lost for good. Throws error if Redis is unavailable; the lease then runs on
    /// as it was. It never shortens the key's ttl. One round trip; a quorum_mutex waits for its `time_limit`.
    bool extend();

    /// Up to one round trip, and at most as long as command_timeout.
    release_result release() noexcept;

    /// Stops renewing without a release: the lock expires after its ttl. No I/O.
    void abandon() noexcept;

    /// Stops renewing. The lock stays taken until `time` after it was acquired, so that other machines do not repeat a
    /// short job. Reports a loss if the lock is gone. Throws error if Redis is unavailable, or if the lock has no ttl.
    /// If the request fails with less than one ttl of `time` left, the lease counts as lost. With more left, renewals
    /// resume, and report a loss if the request was executed after all.
    /// One round trip. Waiters get no notice: they may find an early expiry up to 3 s late.
    void release_after(milliseconds time);

    /// For the library.
    [[nodiscard]] const std::shared_ptr<detail::lease>& lease() const noexcept { return lease_; }
    [[nodiscard]] std::shared_ptr<detail::lease> take()&& noexcept { return std::move(lease_); }

private:
    std::shared_ptr<detail::lease> lease_;
};

}  // namespace tranca
