// The memory that the virtual_time launcher shares with every process that runs under it.
#pragma once

#include <signal.h>
#include <sys/types.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <ctime>

namespace tranca::virtual_time {

using std::chrono::nanoseconds;

/// The environment variable that holds the path of the shared memory.
inline constexpr const char* clock_variable = "TRANCA_VIRTUAL_CLOCK";

/// Interrupts a thread whose timer has expired. Nothing else uses this signal, and it is ignored by default.
inline constexpr int wake_signal = SIGURG;

inline constexpr nanoseconds never = nanoseconds::max();

/// A thread that is blocked in a call with a timeout.
struct timer {
    std::atomic<pid_t> thread{0};  ///< Zero if this entry is free.
    std::atomic<pid_t> process{0};
    std::atomic<nanoseconds> deadline{never};

    /// The timeout that the thread passes to the real call. The launcher sets it to zero before it sends wake_signal,
    /// so a futex wait ends even if it had not started yet, or if the C library restarts it after the signal.
    timespec real_timeout{};
};

struct shared_clock {
    std::atomic<std::int64_t> monotonic_nanoseconds{0};
    nanoseconds wall_clock_offset{0};         ///< CLOCK_REALTIME minus CLOCK_MONOTONIC.
    std::atomic<std::size_t> timers_used{0};  ///< The entries from this index on have never been used.
    std::array<timer, 16'384> timers;

    [[nodiscard]] nanoseconds now() const { return nanoseconds{monotonic_nanoseconds}; }

    /// Moves the clock forward and returns the new time.
    nanoseconds advance(nanoseconds step) { return nanoseconds{monotonic_nanoseconds += step.count()}; }
};

/// Converts a timespec, saturating low enough that the current time can be added to the result.
[[nodiscard]] inline nanoseconds to_duration(const timespec& time) {
    constexpr auto longest = std::chrono::floor<std::chrono::seconds>(never / 2);
    if (time.tv_sec > longest.count()) return longest;
    return std::chrono::seconds{time.tv_sec} + nanoseconds{time.tv_nsec};
}

}  // namespace tranca::virtual_time
