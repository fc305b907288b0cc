#pragma once

// The platform abstraction layer, which provides what the C++ standard library does not.
//
// System headers and platform checks are confined to this directory and to include/tranca/detail/system, which holds
// the parts that the core also needs, in C++17. The functions below are implemented in:
// - posix.ipp for Linux, macOS and FreeBSD, and windows.ipp for Windows;
// - linux.ipp for Linux optimizations, which TRANCA_PLAIN_POSIX disables;
// - common.ipp for code that several platforms share.
//
// A descriptor is an int even on Windows, where a handle has 32 significant bits. All descriptors are non-blocking and
// close-on-exec (but see with_flags() in posix.ipp), and never take the number of a standard stream.
// A function that returns -1 sets last_error().

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <tranca/detail/system/exit_detection.hpp>

#if defined(__linux__) && !defined(TRANCA_PLAIN_POSIX)
#define TRANCA_SYSTEM_LINUX 1
#endif

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::detail::os {
struct socket_address;  // See resolver.hpp.
}

namespace tranca::inline TRANCA_ABI::managed::detail::os {

// The machine and the process.

/// Prevents the shared library that contains this code from being unloaded, since detached threads may still run it.
void pin_module() noexcept;

/// Wraps pthread_atfork(). Does nothing on platforms without fork().
void call_around_fork(void (*before)(), void (*in_parent)(), void (*in_child)()) noexcept;

// Threads.

/// Starts a thread that blocks all signals except those of a crash. Throws std::system_error.
[[nodiscard]] std::thread start_thread(std::function<void()> work);

/// A flag that one thread waits for, and any thread may set.
class wake_flag {
public:
    void set() noexcept;

    /// Waits until the flag is set or `when` is reached, and then clears the flag.
    void wait_until(std::chrono::steady_clock::time_point when) noexcept;

    /// Clears the flag and returns whether it was set.
    bool take() noexcept { return state_.exchange(is_clear) == is_set; }

private:
    static constexpr int is_clear = 0, is_set = 1, has_sleeper = 2;
    std::atomic<int> state_{is_clear};
#ifndef TRANCA_SYSTEM_LINUX  // Linux uses a futex instead.
    std::mutex mutex_;
    std::condition_variable changed_;
#endif
};

// Child processes, for testing::temporary_redis. These functions are not supported on Windows.

/// Wraps mkdtemp(), which appends random characters to `prefix`. Returns the path, or an empty string on failure.
[[nodiscard]] std::string make_private_directory(const std::string& prefix);

/// Starts a program from PATH with its standard output discarded, and returns its process ID or -1. On Linux, the child
/// is killed when the calling thread exits.
[[nodiscard]] int start_child(const std::vector<std::string>& command);

/// Returns whether the child has exited, after which its process ID is no longer valid. Does not block.
[[nodiscard]] bool reap_child(int child) noexcept;
void kill_child(int child) noexcept;

// Descriptors and polling.

/// Returns the error of the last failed descriptor or socket operation on this thread.
[[nodiscard]] std::error_code last_error() noexcept;

/// Returns whether last_error() only means that the operation should be tried again later.
[[nodiscard]] bool would_block() noexcept;

void close(int descriptor) noexcept;

inline constexpr short readable = 1, writable = 4;

/// A portable pollfd. A negative descriptor is ignored, and errors set additional bits in `revents`.
struct poll_entry {
    int descriptor;
    short events;
    short revents;
};

/// Returns the number of ready entries, 0 after a timeout or signal, or -1 on failure. `limit` must be from zero to 24
/// hours, and is rounded up to whole milliseconds except on Linux.
[[nodiscard]] int poll(std::span<poll_entry> entries, std::chrono::nanoseconds limit) noexcept;

/// A descriptor that any thread can make readable.
class event {
public:
    event() noexcept;
    event(const event&) = delete;
    ~event();

    /// Makes the descriptor readable. Must not be called again until reset() has returned true.
    void signal() const noexcept;

    /// Consumes the signal, or returns false if there was none.
    [[nodiscard]] bool reset() const noexcept;

    /// Returns the descriptor to poll, or -1 if it could not be created.
    [[nodiscard]] int descriptor() const noexcept { return read_end_; }

private:
    int read_end_ = -1;
    int write_end_ = -1;  // Equal to read_end_ unless the event is a pipe.
};

// Sockets.

[[nodiscard]] socket_address unix_address(const std::string& path) noexcept;

[[nodiscard]] bool is_ipv4_address(const std::string& text) noexcept;
[[nodiscard]] bool is_ipv6_address(const std::string& text) noexcept;
[[nodiscard]] inline bool is_ip_address(const std::string& text) noexcept {
    return is_ipv4_address(text) || is_ipv6_address(text);
}

/// Creates a stream socket, or returns -1.
[[nodiscard]] int open_socket(int family) noexcept;

/// Starts a non-blocking connect. The socket becomes writable when the attempt completes. On Linux, the error is
/// std::errc::resource_unavailable_try_again if the backlog of a Unix socket is full.
[[nodiscard]] std::error_code begin_connect(int descriptor, const socket_address& address) noexcept;
[[nodiscard]] std::error_code connect_result(int descriptor) noexcept;

/// The timeouts that detect a dead TCP connection.
struct tcp_limits {
    std::chrono::seconds idle;  // The time before the first keepalive probe.
    std::chrono::seconds between_probes;
    std::chrono::milliseconds unacknowledged;  // TCP_USER_TIMEOUT, which only Linux supports.
};

/// Enables keepalive with these timeouts, and also sets TCP_NODELAY. Ignores failures.
void set_tcp_limits(int descriptor, const tcp_limits& limits) noexcept;

/// These return a byte count or -1. send() never raises SIGPIPE, and peek() checks for one byte without consuming it.
[[nodiscard]] std::ptrdiff_t send(int descriptor, std::span<const char> bytes) noexcept;
[[nodiscard]] std::ptrdiff_t receive(int descriptor, std::span<char> buffer) noexcept;
[[nodiscard]] std::ptrdiff_t peek(int descriptor) noexcept;

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os
