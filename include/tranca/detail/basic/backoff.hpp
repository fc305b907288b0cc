#pragma once

#include <algorithm>
#include <chrono>

#include <tranca/detail/common/durations.hpp>
#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Exponential backoff with jitter. The interval doubles after each attempt, and a pause lasts from half of it to all
/// of it, so that waiters that started together do not keep polling together.
class backoff {
public:
    backoff(milliseconds poll, milliseconds max_poll)
        : shortest_(poll), longest_((std::max)(poll, max_poll)), interval_(poll) {
        require_positive(poll, "poll");
        require_positive(max_poll, "max_poll");
    }

    /// Returns the next pause, which is at most `time_left`.
    [[nodiscard]] milliseconds next_pause(milliseconds time_left) noexcept {
        unsigned char random = 0;
        static_cast<void>(os::fill_random(&random, 1));  // A failure only loses the jitter.
        const auto jitter = (interval_ / 2 + milliseconds{1}) * random / 256;
        const auto pause = (std::max)(interval_ - jitter, shortest_);
        interval_ = (std::min)(2 * interval_, longest_);
        return (std::min)(pause, time_left);
    }

private:
    milliseconds shortest_;
    milliseconds longest_;
    milliseconds interval_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
