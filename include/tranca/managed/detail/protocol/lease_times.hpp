#pragma once

// Computes the deadlines of a lease from its options.
//
//     lease_times times{lease_options{.ttl = 10s}};
//     auto until = times.safe_until(sent);           // sent + 10 s - 1 ms (precision) - 10 ms (drift) - 1 s (margin)
//
// The client counts a lease from just before it sent the request. The server starts later, so the key outlives the
// client's view of the lease. safe_until() also subtracts the server's millisecond precision, a clock drift of 0.1% of
// the TTL, and the safety margin. A TTL of 1 ms therefore leaves no usable time.
//
// None of this stops the delayed writes of a paused process, which requires the resource to check a fencing token.

#include <array>

#include <tranca/detail/protocol/lease_margin.hpp>
#include <tranca/error.hpp>
#include <tranca/managed/detail/util/hash.hpp>
#include <tranca/managed/detail/util/lease_clock.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The fields with which the options of every primitive begin.
struct lease_options {
    timespan ttl{milliseconds{10'000}};
    std::optional<timespan> margin{};
    std::optional<timespan> renew_every{};
    timespan max_hold{};
};

template <class Options>
[[nodiscard]] lease_options lease_options_in(const Options& options) noexcept {
    return {options.ttl, options.margin, options.renew_every, options.max_hold};
}

/// The validated timing settings of a lease. Immutable, and therefore thread-safe.
class lease_times {
public:
    /// Throws errc::invalid_argument if the options are out of range or contradict each other.
    explicit lease_times(const lease_options& options);

    /// Returns the interval between renewals, or zero if automatic renewal is off.
    [[nodiscard]] milliseconds renew_every() const noexcept { return renew_every_; }

    /// Returns whether a lease that has been held for this long may still be renewed.
    [[nodiscard]] bool is_within_max_hold(clock::duration held_for) const noexcept {
        return max_hold_ == milliseconds::zero() || std::chrono::ceil<milliseconds>(held_for) <= max_hold_;
    }

    /// Returns the settings of a lease that never expires, for testing::fake_lock.
    [[nodiscard]] static lease_times endless() noexcept { return lease_times{}; }

    /// Returns the settings for an extension with a longer TTL. The safety margin grows in proportion.
    [[nodiscard]] lease_times with_ttl(milliseconds ttl) const noexcept {
        auto longer = *this;
        if (endless_ || ttl <= ttl_) return longer;
        longer.margin_ = std::chrono::ceil<clock::duration>(margin_ * (std::chrono::duration<double>{ttl} / ttl_));
        longer.ttl_ = ttl;
        return longer;
    }

    /// Returns the TTL to set on the server. The value is meaningless for an endless lease.
    [[nodiscard]] milliseconds ttl() const noexcept { return ttl_; }

    /// Returns the time until which a holder can rely on a lease requested at `sent`.
    template <class Time>
    [[nodiscard]] Time safe_until(Time sent) const noexcept {
        return endless_ ? Time::max() : sent + usable_time(ttl_, margin_);
    }

    /// Returns the time by which the server has expired a key that was set before `now`.
    template <class Time>
    [[nodiscard]] Time expired_by(Time now) const noexcept {
        return endless_ ? Time::max() : now + ttl_ + expiry_precision + drift_allowance(ttl_);
    }

    /// Hashes all settings, so that only locks with equal settings share a local queue.
    [[nodiscard]] std::size_t hash() const noexcept {
        return hash_of(ttl_.count(), renew_every_.count(), margin_.count(), max_hold_.count());
    }

    /// Returns the error for a grant whose reply arrived after safe_until().
    [[nodiscard]] error late_grant(clock::duration took) const;

    /// Throws late_grant() if a lease that began at `start` can no longer be relied on.
    void require_in_time(lease_time start, lease_time now) const {
        if (now >= safe_until(start)) throw late_grant(now - start);
    }

    /// Shortens the renewal interval if it is longer. A lease without renewals does not get any.
    void renew_at_least_every(milliseconds interval) noexcept { renew_every_ = std::min(renew_every_, interval); }

private:
    lease_times() noexcept : endless_(true) {}

    milliseconds ttl_{0};
    milliseconds renew_every_{0};
    milliseconds max_hold_{0};
    clock::duration margin_{0};
    bool endless_ = false;
};

// Helpers for other options. The validating functions throw errc::invalid_argument.

/// Returns whether the option requires waiting for replication or persistence.
[[nodiscard]] inline bool is_wanted(const replicas& option) noexcept { return option.count > 0 || option.on_disk; }

/// Returns whether renewals and extensions count only once they are acknowledged.
[[nodiscard]] inline bool covers_renewals(const replicas& option) noexcept {
    return option.renewals && is_wanted(option);
}

/// Requires `count` to be from 0 to 1000 and `within` to be positive. If is_wanted(), `within` must be below the TTL.
void require_replicas(const replicas& wanted, milliseconds ttl);

/// Extracts a stored label, which ends at the first newline so that further fields can follow it.
[[nodiscard]] inline std::string_view label_in(std::string_view text) { return text.substr(0, text.find('\n')); }

/// Returns the label after checking that it has at most 200 bytes and no newline.
[[nodiscard]] const std::string& checked_label(const std::string& label);

/// Returns the label, or "<host>:<process ID>" if it is empty.
[[nodiscard]] const std::string& label_or_default(const std::string& label);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
