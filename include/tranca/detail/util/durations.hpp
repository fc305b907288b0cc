#pragma once

// Validation of durations, and arithmetic on them that cannot overflow.

#include <optional>
#include <string>
#include <string_view>

#include <tranca/error.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The longest TTL or timeout that is accepted, about 100 years.
inline constexpr milliseconds longest_duration = std::chrono::hours{24 * 365 * 100};

[[noreturn]] void reject_duration(milliseconds value, std::string_view option, const std::string& rule);

/// Throws errc::invalid_argument, naming `option`, if the value is negative.
void require_not_negative(milliseconds value, std::string_view option);

/// Throws errc::invalid_argument, naming `option`, unless 0 < value <= longest_duration.
void require_positive(milliseconds value, std::string_view option);

/// Returns milliseconds::max() or min() for an infinity, and nothing for a finite number. Throws for NaN.
[[nodiscard]] std::optional<milliseconds> saturate_infinity(long double count);

/// Rounds any duration up to whole milliseconds, saturating at milliseconds::max() and min(). Throws for NaN.
template <class Rep, class Period>
[[nodiscard]] constexpr milliseconds ceil_milliseconds(std::chrono::duration<Rep, Period> value) {
    if constexpr (std::is_floating_point_v<Rep>) {
        const auto saturated = saturate_infinity(static_cast<long double>(value.count()));
        if (saturated) return *saturated;
    }
    // The range is checked in floating point, so that neither the comparison nor the cast below can overflow.
    using wide = std::chrono::duration<long double, std::milli>;
    const wide exact{value};
    if (exact >= wide{(milliseconds::max)()}) return (milliseconds::max)();
    if (exact <= wide{(milliseconds::min)()}) return (milliseconds::min)();
    return std::chrono::ceil<milliseconds>(value);
}

/// Returns `start + wait`, saturating at time_point::max() and min() even if `wait` alone overflows the clock.
[[nodiscard]] constexpr clock::time_point deadline_after(milliseconds wait, clock::time_point start) noexcept {
    constexpr auto max_wait = std::chrono::floor<milliseconds>((clock::duration::max)());
    constexpr auto latest = (clock::time_point::max)();
    constexpr auto earliest = (clock::time_point::min)();
    if (wait > max_wait) return latest;
    if (wait < -max_wait) return earliest;
    if (wait >= milliseconds::zero()) return start > latest - wait ? latest : start + wait;
    return start < earliest - wait ? earliest : start + wait;
}

/// Returns the current time plus `wait`, saturating instead of overflowing.
[[nodiscard]] inline clock::time_point deadline_after(milliseconds wait) noexcept {
    return deadline_after(wait, clock::now());
}

/// Returns the time from now until a deadline on any clock, rounded up.
template <class Clock, class Duration>
[[nodiscard]] milliseconds time_left_until(std::chrono::time_point<Clock, Duration> deadline) {
    using wide = std::chrono::duration<long double, std::nano>;  // The subtraction cannot overflow in this type.
    return ceil_milliseconds(wide{deadline.time_since_epoch()} - wide{Clock::now().time_since_epoch()});
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/util/durations.ipp>
#endif
