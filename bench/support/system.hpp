#pragma once

// Platform-specific helpers for Linux, macOS and FreeBSD.

#include <poll.h>
#include <sys/types.h>

#include <chrono>
#include <ctime>
#include <optional>
#include <span>
#include <vector>

namespace tranca::bench {

/// On Linux, minimizes the timer slack of this thread, which is 50 us by default.
void use_precise_timers();

/// Calls poll() with a timeout of less than a second, or with none if `timeout` is empty. Platforms other than Linux
/// round the timeout down to milliseconds.
void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> timeout);

/// Pins a server to one CPU and a client to all others for the lifetime of this object. Has no effect on a single CPU
/// or on platforms other than Linux.
class cpu_pinning {
public:
    cpu_pinning(pid_t server, pid_t client);
    ~cpu_pinning();
    cpu_pinning(const cpu_pinning&) = delete;

private:
    pid_t server_;
    pid_t client_;
    std::vector<std::size_t> cpus_;  // The original affinity of this process.
};

/// Returns the steal time summed over all CPUs, with a resolution of 10 ms, or zero on platforms other than Linux.
[[nodiscard]] std::chrono::duration<double> steal_time();

/// Returns the CPU-time clock of a process. On macOS, throws std::runtime_error for any process but this one.
[[nodiscard]] clockid_t cpu_clock_of(pid_t process);

}  // namespace tranca::bench
