#pragma once

// What the suite needs, and Linux, macOS and FreeBSD do differently.

#include <poll.h>
#include <sys/types.h>

#include <chrono>
#include <ctime>
#include <optional>
#include <span>
#include <vector>

namespace tranca::bench {

/// On Linux, kills this process when its parent ends.
void end_with_parent();

/// On Linux, makes the timers of this thread punctual. By default one may be 50 us late.
void use_precise_timers();

/// As poll(). `limit` must be below a second; without it, it waits for ever. Only Linux does not round it down.
void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> limit);

/// On Linux, while it exists, a server has one processor and a client all others. Does nothing if there is only one.
class processor_split {
public:
    processor_split(pid_t server, pid_t client);
    ~processor_split();
    processor_split(const processor_split&) = delete;

private:
    pid_t server_;
    pid_t client_;
    std::vector<std::size_t> processors_;  // on which this process could run before
};

/// The steal time of this virtual machine, summed over all processors. It grows in steps of 10 ms. Zero on other
/// systems than Linux.
[[nodiscard]] std::chrono::duration<double> stolen_time();

/// Throws on macOS for any process but this one.
[[nodiscard]] clockid_t processor_clock_of(pid_t process);

}  // namespace tranca::bench
