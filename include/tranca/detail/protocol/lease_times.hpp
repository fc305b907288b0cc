#pragma once

// Computes lease times, such as until when a holder may rely on its lock. Reads no clock, and does no I/O.
//
//     lease_times rules{lease_options{.ttl = 10s}};
//     auto until = rules.safe_until(sent);           // sent + 10 s - 1 ms (precision) - 10 ms (drift) - 1 s (margin)
//
// A lease counts from before its request was sent. The server starts to count later, so its key lives longer.
// safe_until() subtracts the precision (the server counts whole milliseconds), the drift (clocks may differ by a
// thousandth of the ttl) and the margin. A ttl of 1 ms leaves nothing: such a grant always comes too late. Not
// guaranteed: exclusion for a process that is paused. What it has sent may still arrive. Only a fence that the resource
// checks covers that.

#include <array>

#include <tranca/detail/util/hash.hpp>
#include <tranca/detail/util/lease_clock.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2::detail {

/// A value; thread-safe.
class lease_times {
public:
    /// Throws errc::invalid_argument, with both numbers, if the options contradict each other. No I/O.
    explicit lease_times(const lease_options& options);

    /// The interval between renewals; zero: it is not renewed.
    [[nodiscard]] milliseconds renew_every() const noexcept { return renew_every_; }

    /// May a lease still be renewed after it was held for this time?
    [[nodiscard]] bool is_within_max_hold(clock::duration held_for) const noexcept {
        return max_hold_ == milliseconds::zero() || std::chrono::ceil<milliseconds>(held_for) <= max_hold_;
    }

    /// A lease without an end, which only testing::fake_lock has.
    [[nodiscard]] static lease_times endless() noexcept { return lease_times{}; }

    /// The times of one extension by a longer ttl. The margin grows in proportion.
    [[nodiscard]] lease_times with_ttl(milliseconds ttl) const noexcept {
        auto longer = *this;
        if (endless_ || ttl <= ttl_) return longer;
        longer.margin_ = std::chrono::ceil<clock::duration>(margin_ * (std::chrono::duration<double>{ttl} / ttl_));
        longer.ttl_ = ttl;
        return longer;
    }

    /// The ttl for the server; meaningless for an endless lease.
    [[nodiscard]] milliseconds ttl() const noexcept { return ttl_; }

    /// Until when a holder may rely on a lease requested at `sent`.
    template <class Time>
    [[nodiscard]] Time safe_until(Time sent) const noexcept {
        return endless_ ? Time::max() : sent + ttl_ - precision - drift() - margin_;
    }

    /// By when the server has expired a key that was set before `now`.
    template <class Time>
    [[nodiscard]] Time expired_by(Time now) const noexcept {
        return endless_ ? Time::max() : now + ttl_ + precision + drift();
    }

    /// Of all settings, for add_local_queue().
    [[nodiscard]] std::size_t hash() const noexcept {
        return hash_of(ttl_.count(), renew_every_.count(), margin_.count(), max_hold_.count());
    }

    /// The error for a grant whose reply came after safe_until().
    [[nodiscard]] error late_grant(clock::duration took) const;

    /// Throws late_grant() if a lease that began at `start` can no longer be relied on.
    void require_in_time(lease_time start, lease_time now) const {
        if (now >= safe_until(start)) throw late_grant(now - start);
    }

    /// By how much a key's life may differ from its ttl. The server counts from the start of the current millisecond.
    /// Since Redis 7.2, active expiry removes a key when its last millisecond starts.
    static constexpr milliseconds precision{1};

private:
    lease_times() noexcept : endless_(true) {}

    // How far the client's and the server's clock may diverge during one ttl.
    [[nodiscard]] clock::duration drift() const noexcept { return clock::duration{ttl_} / 1'000; }

    milliseconds ttl_{0};
    milliseconds renew_every_{0};
    milliseconds max_hold_{0};
    clock::duration margin_{0};
    bool endless_ = false;
};

// Checks of other options. Each throws errc::invalid_argument.

/// Is there anything to wait for?
[[nodiscard]] inline bool is_wanted(const replicas& option) noexcept { return option.count > 0 || option.on_disk; }

/// Requires 0 <= count <= 1000 and 0 < within. If is_wanted() is true, also within < ttl.
void require_replicas(const replicas& wanted, milliseconds ttl);

/// In Redis a line feed ends a label. Later versions may add fields behind it.
[[nodiscard]] inline std::string_view label_in(std::string_view text) { return text.substr(0, text.find('\n')); }

/// Requires at most 200 bytes, and no line feed.
[[nodiscard]] const std::string& checked_label(const std::string& label);

/// The label itself, or "host:process id" of the calling process for an empty one.
[[nodiscard]] const std::string& label_or_default(const std::string& label);

}  // namespace tranca::inline v2::detail
