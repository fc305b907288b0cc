#pragma once

#include <algorithm>
#include <chrono>

#include <tranca/detail/system/host.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns a random duration between half of `interval` and all of it, so that clients that have started together do
/// not stay in step.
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

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
