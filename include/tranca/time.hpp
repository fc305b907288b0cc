#pragma once

// The clock and the durations of both tiers.

#include <chrono>
#include <type_traits>

#include <tranca/version.hpp>

namespace tranca {
inline namespace v2 {

/// The clock of all leases and deadlines.
using clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

/// A duration in the options. A number without a unit gives a readable compile error.
struct timespan : milliseconds {
    /// Any duration that converts to milliseconds without loss.
    template <class Rep, class Period,
              std::enable_if_t<std::is_convertible_v<std::chrono::duration<Rep, Period>, milliseconds>, int> = 0>
    constexpr timespan(std::chrono::duration<Rep, Period> value) noexcept : milliseconds(value) {}

    /// A number without a unit does not compile.
    template <class Number, std::enable_if_t<std::is_arithmetic_v<Number>, int> = 0>
    constexpr timespan(Number) : milliseconds(0) {
        static_assert(!std::is_arithmetic_v<Number>, "a time needs its unit: write .ttl = 10s, not .ttl = 10");
    }
};

}  // namespace v2
}  // namespace tranca
