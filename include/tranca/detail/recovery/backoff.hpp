#pragma once

#include <algorithm>
#include <chrono>

#include <tranca/detail/system/host.hpp>
#include <tranca/detail/util/durations.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns from half of `interval` to all of it, so that clients that have started together do not stay in step.
[[nodiscard]] inline clock::duration with_jitter(clock::duration interval) noexcept {
    unsigned char random = 0;
    static_cast<void>(os::fill_random(&random, 1));  // A failure only loses the jitter.
    return interval - interval / 512 * random;
}

/// Exponential backoff with jitter, for a failure that may last.
class backoff {
public:
    backoff(milliseconds first, milliseconds longest) noexcept : interval_(first), longest_(longest) {}

    [[nodiscard]] clock::duration next_pause() noexcept {
        const auto pause = with_jitter(interval_);
        interval_ = (std::min)(2 * interval_, longest_);
        return pause;
    }

private:
    milliseconds interval_;
    milliseconds longest_;
};

/// The pauses of a waiter for a busy lock, which are a small fraction of the time that it has waited. With exponential
/// backoff, a waiter would soon poll so rarely that newcomers keep overtaking it.
class poll_schedule {
public:
    poll_schedule(milliseconds poll, milliseconds max_poll) : shortest_(poll), longest_(max_poll) {
        require_positive(poll, "poll");
        require_positive(max_poll, "max_poll");
    }

    [[nodiscard]] clock::duration pause_after(clock::duration waited) const noexcept {
        constexpr milliseconds ordinary_wait{150};  // Until then, waiters poll equally often, and have equal chances.
        const auto interval = 2 * shortest_ + std::max<clock::duration>(waited - ordinary_wait, {}) / 24;
        const auto pause = with_jitter(std::min<clock::duration>(interval, longest_));
        return std::max<clock::duration>(pause, shortest_);
    }

private:
    milliseconds shortest_;
    milliseconds longest_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
