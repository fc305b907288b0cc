#pragma once

#include <functional>
#include <type_traits>

#include <tranca/detail/util/durations.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The default for the `stop` parameter of a wait.
struct never_stop {
    [[nodiscard]] static constexpr bool stop_requested() noexcept { return false; }
};

/// Refers to the deadline and the stop token of a wait, whatever their types.
struct wait_limit {
    template <class Deadline, class Stop>
    wait_limit(const Deadline& deadline, const Stop& stop)
        : time_left([&deadline] { return time_left_until(deadline); }),
          is_stopped([&stop] { return static_cast<bool>(stop.stop_requested()); }),
          check_interval(std::is_same_v<Stop, never_stop> ? 1'000 : 50) {}

    const std::function<milliseconds()> time_left;
    const std::function<bool()> is_stopped;

    /// How long a thread may block before it calls the two functions again. Even a wait without a stop token has to do
    /// so, because the clock of its deadline may jump.
    const milliseconds check_interval;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
