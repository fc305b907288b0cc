#pragma once

/// @file
/// The clock and the duration types of both tiers.

#include <chrono>
#include <type_traits>

#include <tranca/version.hpp>

namespace tranca {
inline namespace v2_1 {

/// The clock of all leases and deadlines.
using clock = std::chrono::steady_clock;

/// The resolution of all TTLs and timeouts.
using std::chrono::milliseconds;

/// The type of durations in options. It behaves like std::chrono::milliseconds, but gives a readable compile error for
/// a number without a unit.
struct timespan : milliseconds {
    /// Converts from any duration that can be represented in milliseconds without loss.
    template <class Rep, class Period,
              std::enable_if_t<std::is_convertible_v<std::chrono::duration<Rep, Period>, milliseconds>, int> = 0>
    constexpr timespan(std::chrono::duration<Rep, Period> value) noexcept : milliseconds(value) {}

    /// Rejects a number without a unit at compile time.
    template <class Number, std::enable_if_t<std::is_arithmetic_v<Number>, int> = 0>
    constexpr timespan(Number) : milliseconds(0) {
        static_assert(!std::is_arithmetic_v<Number>, "a duration needs a unit: write .ttl = 10s, not .ttl = 10");
    }
};

}  // namespace v2_1
}  // namespace tranca
