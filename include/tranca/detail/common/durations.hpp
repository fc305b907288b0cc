#pragma once

// Validation of durations, and arithmetic on them that cannot overflow.

#include <string>
#include <string_view>

#include <tranca/error.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace v2 {
namespace detail {

/// The longest TTL or timeout that is accepted, about 100 years.
inline constexpr milliseconds longest_duration = std::chrono::hours{24 * 365 * 100};

[[noreturn]] inline void reject_duration(milliseconds value, std::string_view option, const std::string& rule) {
    throw error(errc::invalid_argument, std::string{option} + " (" + std::to_string(value.count()) + " ms) " + rule);
}

/// Throws errc::invalid_argument, naming `option`, if the value is negative.
inline void require_not_negative(milliseconds value, std::string_view option) {
    if (value < milliseconds::zero()) reject_duration(value, option, "must not be negative");
}

/// Throws errc::invalid_argument, naming `option`, unless 0 < value <= longest_duration.
inline void require_positive(milliseconds value, std::string_view option) {
    if (value <= milliseconds::zero()) reject_duration(value, option, "must be longer than 0 ms");
    if (value > longest_duration)
        reject_duration(value, option,
                        "must not be longer than " + std::to_string(longest_duration.count()) + " ms (100 years)");
}

/// Rounds any duration up to whole milliseconds, saturating at milliseconds::max() and min(). NaN is refused. Pure.
template <class Rep, class Period>
[[nodiscard]] constexpr milliseconds ceil_milliseconds(std::chrono::duration<Rep, Period> value) {
    if constexpr (std::is_floating_point_v<Rep>) {
        const bool is_number = value.count() < Rep{} || value.count() >= Rep{};
        if (!is_number) throw error(errc::invalid_argument, "a duration is not a number");
    }
    // Compared as long double, which holds every representable count, so that the cast below cannot overflow.
    using wide = std::chrono::duration<long double, std::milli>;
    const wide exact{value};
    if (exact >= wide{(milliseconds::max)()}) return (milliseconds::max)();
    if (exact <= wide{(milliseconds::min)()}) return (milliseconds::min)();
    return std::chrono::ceil<milliseconds>(value);
}

/// `start + wait`, saturating at time_point::max() and min(), also if `wait` alone overflows the clock. Pure.
[[nodiscard]] constexpr clock::time_point deadline_after(milliseconds wait, clock::time_point start) noexcept {
    constexpr auto most = std::chrono::floor<milliseconds>((clock::duration::max)());
    if (wait >= milliseconds::zero())
        return wait > most || start > (clock::time_point::max)() - wait ? (clock::time_point::max)() : start + wait;
    return wait < -most || start < (clock::time_point::min)() - wait ? (clock::time_point::min)() : start + wait;
}

/// The deadline that lies `wait` from now; see above. Reads the steady clock.
[[nodiscard]] inline clock::time_point deadline_after(milliseconds wait) noexcept {
    return deadline_after(wait, clock::now());
}

/// The time from now until a deadline of any clock, rounded up.
template <class Clock, class Duration>
[[nodiscard]] milliseconds time_left_until(std::chrono::time_point<Clock, Duration> deadline) {
    using wide = std::chrono::duration<long double, std::nano>;  // so that no difference can overflow
    return ceil_milliseconds(wide{deadline.time_since_epoch()} - wide{Clock::now().time_since_epoch()});
}

}  // namespace detail
}  // namespace v2
}  // namespace tranca
