#pragma once

/// @file
/// The clock and the duration types.

#include <chrono>
#include <type_traits>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// The clock of deadlines and of guard::safe_until().
using clock = std::chrono::steady_clock;

/// The resolution of all TTLs and timeouts.
using std::chrono::milliseconds;

/// The type of durations in options and parameters. It behaves like std::chrono::milliseconds, but gives a readable
/// compile error for a number without a unit.
struct timespan : milliseconds {
    constexpr timespan() noexcept : milliseconds(0) {}

    /// Converts from a duration in milliseconds or a coarser unit. A value such as `hours::max()` saturates.
    template <class Rep, class Period,
              std::enable_if_t<std::is_convertible_v<std::chrono::duration<Rep, Period>, milliseconds>, int> = 0>
    constexpr timespan(std::chrono::duration<Rep, Period> value) noexcept : milliseconds(saturate(value)) {}

    /// Converts from a wrapper such as `std::atomic<milliseconds>`.
    template <class Wrapper, std::enable_if_t<std::is_convertible_v<const Wrapper&, milliseconds>, long> = 0>
    constexpr timespan(const Wrapper& value) : milliseconds(saturate<milliseconds>(value)) {}

    /// Rejects a number without a unit at compile time.
    template <class Number, std::enable_if_t<std::is_arithmetic_v<Number>, int> = 0>
    constexpr timespan(Number) : milliseconds(0) {
        static_assert(!std::is_arithmetic_v<Number>, "a duration needs a unit: write .ttl = 10s, not .ttl = 10");
    }

private:
    template <class Duration>
    static constexpr milliseconds saturate(Duration value) noexcept {
        using wide = std::chrono::duration<long double, std::milli>;
        if (wide{value} >= wide{(milliseconds::max)()}) return (milliseconds::max)();
        if (wide{value} <= wide{(milliseconds::min)()}) return (milliseconds::min)();
        return value;
    }
};

}  // namespace TRANCA_ABI
}  // namespace tranca
