#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/options.hpp>
#include <tranca/release_result.hpp>

namespace tranca::inline v2 {

namespace detail {
class lease;
}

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
/// To hold it longer, call extend(ttl). Do not acquire it again: `held = lock.acquire()` waits for `held` itself,
/// unless it is a recursive_mutex.
/// Thread-safe, except for moving and destroying. Any thread may release it.
class TRANCA_API [[nodiscard("a guard that is dropped releases at once")]] guard {
public:
    /// Holds nothing.
    guard() noexcept = default;
    guard(guard && other) noexcept;
    guard& operator=(guard&& other) noexcept;
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;

    /// Releases, unless nothing is left to release. Up to one round trip.
    ~guard();

    /// True while it is held and the lease lasts. No I/O.
    [[nodiscard]] explicit operator bool() const& noexcept;
    explicit operator bool() const&& = delete;  // give the guard a name: a temporary one releases at once

    /// True if it has acquired nothing: the lock was taken, the wait was stopped, or it was moved from. No I/O.
    [[nodiscard]] bool empty() const noexcept { return lease_ == nullptr; }

    /// True if it was released or abandoned, or never held anything. No I/O.
    [[nodiscard]] bool is_released() const noexcept;

    /// Returns when `if (held)` turns false unless the lease is renewed. For a guard that is already false, returns
    /// when that happened. No I/O.
    [[nodiscard]] clock::time_point safe_until() const noexcept;

    /// Requested when the lease is lost, but not by a release. Its callbacks run on a thread of the library, or in the
    /// call that finds the loss, such as extend(). They may destroy the guard if no other thread is using it. No I/O.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Larger for every later holder. Empty: the primitive has none, or has several names. No I/O.
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept;

    /// The fence of one name of a multi_mutex, without its prefix. Empty: the lock has no such name. No I/O.
    [[nodiscard]] std::optional<std::uint64_t> fence(std::string_view name) const noexcept;

    /// The numbers of the permits of a numbered semaphore. No I/O.
    [[nodiscard]] std::span<const std::int64_t> permit_numbers() const noexcept;

    /// How many replicas acknowledged the grant. Zero without the option `replicas`. No I/O.
    [[nodiscard]] std::int64_t replicas() const noexcept;

    /// Starts the lease anew. False: it is lost for good. Throws error if Redis is unavailable; the lease then runs on
    /// as it was. It never shortens the key's ttl. One round trip; a quorum_mutex waits for its `time_limit`.
    bool extend();

    /// The same with a longer ttl, once. No renewal shortens it again. If the holder crashes, others wait that long.
    ///
    ///     if (held.extend(10min)) run_a_step_that_may_freeze_the_process();
    ///
    /// A shorter TTL counts as the lock's own, and the margin grows in proportion. Every later renewal covers the rest
    /// of this TTL, but a failover can still lose the extension before the next renewal. The `replicas` option makes
    /// that less likely, because the call then waits for them. Add one round trip for that, and one for a semaphore or
    /// shared_mutex.
    ///
    /// @throws error as extend() does, errc::too_few_replicas, or errc::invalid_argument unless `ttl` is positive.
    bool extend(milliseconds ttl);

    /// Releases the lock in up to one round trip, and within command_timeout. After the result `unknown`, calling this
    /// or release_after() again repeats the request of the first call.
    release_result release() noexcept;

    /// Releases without waiting for the reply, which saves the caller a round trip. A failure becomes an event.
    ///
    ///     held.release_in_background();
    ///
    /// Later acquires of the same client go behind it. Any other client may still find the lock taken, even one that
    /// you notify afterwards. It waits only if its client was destroyed, since the process may end next.
    void release_in_background() noexcept;

    /// Stops renewing without a release: the lock expires after its ttl. No I/O.
    void abandon() noexcept;

    /// As release(), but the lock stays taken until `time` after it was acquired. So other machines do not repeat a
    /// short job. The guard is false before the request is sent. Waiters may find an early expiry up to 3 s late.
    release_result release_after(milliseconds time);

    /// Gives a mutex or a semaphore's permits to another process, which passes the text to adopt() within `wait`.
    ///
    ///     jobs.push(held.hand_off(1min));                 // in the web process
    ///     tranca::guard held = invoices.adopt(text);      // in the worker
    ///
    /// The guard is false before the request is sent. Nothing that it has sent can change the lock afterwards.
    /// Without an adopter the lock is free after `wait`. A wait longer than the TTL takes a second round trip, and if
    /// that one fails, the offer may last for only one TTL.
    ///
    /// @return a string of about 50 ASCII characters.
    /// @throws lease_lost if it was not held, errc::invalid_argument for any other kind of lock, or error if Redis is
    ///         unavailable. The lock is then free at most one TTL after Redis has received the request.
    [[nodiscard]] std::string hand_off(milliseconds wait);

private:
    friend struct detail::internals;

    // The guards of a recursive_mutex share one lease. This is the state of one guard's share.
    enum class share_state : std::uint8_t { held, being_dropped, dropped, last };

    struct drop_result {
        bool must_end_lease;                               // it is the only guard, or the last one
        release_result result = release_result::not_held;  // otherwise
    };

    explicit guard(std::shared_ptr<detail::lease> held) noexcept;
    [[nodiscard]] bool has_share() const noexcept { return lease_ && share_ != share_state::dropped; }

    [[nodiscard]] drop_result drop_share() noexcept;

    std::shared_ptr<detail::lease> lease_;
    std::shared_ptr<void> event_scope_;  // see client_state::open_event_scope()
    std::atomic<share_state> share_ = share_state::held;
    std::atomic<clock::time_point> dropped_at_{(clock::time_point::max)()};
};

}  // namespace tranca::inline v2
