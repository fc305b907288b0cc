#pragma once

// All that the library needs from the operating system and does not get from the standard library.
//
// This folder is the only place that includes a system header, or asks which system it runs on. This header includes
// none. It is implemented by:
// - posix.ipp for Linux, macOS and FreeBSD, and windows.ipp for Windows;
// - linux.ipp for what Linux does better; with TRANCA_PLAIN_POSIX defined, Linux does without it;
// - common.ipp for what is the same on several of them.
//
// host.hpp and blocking_socket.hpp are separate because the basic tier needs them as header-only C++17.
//
// A descriptor is an int, also on Windows, where a handle has 32 significant bits. No descriptor blocks, takes the
// number of a standard stream, or is inherited by another program; but see with_flags() in posix.ipp.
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

#if defined(__linux__) && !defined(TRANCA_PLAIN_POSIX)
#define TRANCA_SYSTEM_LINUX 1
#endif

namespace tranca::inline v2::detail::os {

// The machine and the process.

/// Empty if it is not known.
[[nodiscard]] std::string host_name();

/// A text that changes when the file is written or replaced.
[[nodiscard]] std::string file_version(const std::string& path);

/// If this code is a part of a plug-in, keeps the plug-in mapped until the process ends.
void pin_module() noexcept;

/// As pthread_atfork(). Does nothing where there is no fork().
void call_around_fork(void (*before)(), void (*in_parent)(), void (*in_child)()) noexcept;

/// Call it in a constructor if the destructor calls may_be_destroyed_by_exit().
void watch_for_exit() noexcept;

/// True once the main thread has begun to exit. MinGW gives no notice before static destructors run, so on Windows it
/// is true for every object with static storage.
[[nodiscard]] bool may_be_destroyed_by_exit(const void* object) noexcept;

// Threads.

/// Starts a thread that blocks all signals except those of a crash. Throws std::system_error.
[[nodiscard]] std::thread start_thread(std::function<void()> work);

/// On Linux, gives the calling thread at least the priority and the processors of the main thread, if that is allowed.
void use_scheduling_of_main_thread() noexcept;

/// A flag that one thread waits for, and any thread may set.
class wake_flag {
public:
    void set() noexcept;

    /// Waits until it is set, and clears it. Returns at `when` at the latest.
    void wait_until(std::chrono::steady_clock::time_point when) noexcept;

    /// Clears it. True: it was set.
    bool take() noexcept { return state_.exchange(is_clear) == is_set; }

private:
    static constexpr int is_clear = 0, is_set = 1, has_sleeper = 2;
    std::atomic<int> state_{is_clear};
#ifndef TRANCA_SYSTEM_LINUX  // Linux has a futex instead
    std::mutex mutex_;
    std::condition_variable changed_;
#endif
};

// Child processes, for testing::temporary_redis. Windows has none of these: each fails.

/// Makes a directory that only this user may enter, and appends random characters to `prefix`. Empty: it failed.
[[nodiscard]] std::string make_private_directory(const std::string& prefix);

/// Starts a program from PATH, without its output, and returns its process id or -1. On Linux it ends with the thread.
[[nodiscard]] int start_child(const std::vector<std::string>& command);

/// True: it has ended, and its id is no longer valid.
[[nodiscard]] bool reap_child(int child) noexcept;
void kill_child(int child) noexcept;

// Descriptors and waiting for them.

/// Why the last function below has failed on this thread.
[[nodiscard]] std::error_code last_error() noexcept;

/// True if that function has only found nothing to do yet.
[[nodiscard]] bool would_block() noexcept;

void close(int descriptor) noexcept;

inline constexpr short readable = 1, writable = 4;

/// As pollfd. A negative descriptor is ignored. `revents` has further bits for a failure.
struct poll_entry {
    int descriptor;
    short events;
    short revents;
};

/// Returns how many entries are ready, or -1. Zero: the time is over, or a signal came. Only Linux waits for a fraction
/// of a millisecond; other systems round up. `limit`: from zero to 24 hours.
[[nodiscard]] int poll(std::span<poll_entry> entries, std::chrono::nanoseconds limit) noexcept;

/// A descriptor that any thread can make readable.
class event {
public:
    event() noexcept;
    event(const event&) = delete;
    ~event();

    /// Makes it readable. Call it again only after reset() has returned true.
    void signal() const noexcept;

    /// False: it was not readable.
    [[nodiscard]] bool reset() const noexcept;

    /// -1: none was left.
    [[nodiscard]] int descriptor() const noexcept { return read_end_; }

private:
    int read_end_ = -1;
    int write_end_ = -1;  // the same, unless it is a pipe
};

// Sockets.

/// A sockaddr of any family.
struct socket_address {
    int family = 0;
    std::size_t size = 0;
    alignas(std::uint64_t) std::array<std::byte, 128> bytes{};
};

/// The longest path of a Unix socket, in bytes.
[[nodiscard]] std::size_t longest_socket_path() noexcept;
[[nodiscard]] socket_address unix_address(const std::string& path) noexcept;

[[nodiscard]] bool is_ipv4_address(const std::string& text) noexcept;
[[nodiscard]] bool is_ipv6_address(const std::string& text) noexcept;
[[nodiscard]] inline bool is_ip_address(const std::string& text) noexcept {
    return is_ipv4_address(text) || is_ipv6_address(text);
}

/// Returns the numeric host and the port of an IPv4 or IPv6 socket address.
[[nodiscard]] std::pair<std::string, std::uint16_t> host_and_port(const socket_address& address);

/// Has addresses, or else a `failure` of the system, or else a `reason` of the name service.
struct lookup_result {
    std::vector<socket_address> addresses;
    std::error_code failure;
    const char* reason = "";
};

/// Blocks, without a time limit.
[[nodiscard]] lookup_result look_up(const std::string& host, std::uint16_t port);

/// Makes a stream socket, or returns -1.
[[nodiscard]] int open_socket(int family) noexcept;

/// Returns no failure if the attempt has begun; the socket is writable when it ends. On Linux the failure is
/// std::errc::resource_unavailable_try_again if the backlog of a Unix socket is full.
[[nodiscard]] std::error_code begin_connect(int descriptor, const socket_address& address) noexcept;
[[nodiscard]] std::error_code connect_result(int descriptor) noexcept;

/// When a TCP connection counts as broken.
struct tcp_limits {
    std::chrono::seconds idle;  // before the first probe
    std::chrono::seconds between_probes;
    std::chrono::milliseconds unacknowledged;  // only on Linux
};

/// Also sends small requests without delay. Ignores failures.
void set_tcp_limits(int descriptor, const tcp_limits& limits) noexcept;

/// Each returns a count of bytes, or -1. send() raises no SIGPIPE. peek() looks at one byte, and leaves it.
[[nodiscard]] std::ptrdiff_t send(int descriptor, std::span<const char> bytes) noexcept;
[[nodiscard]] std::ptrdiff_t receive(int descriptor, std::span<char> buffer) noexcept;
[[nodiscard]] std::ptrdiff_t peek(int descriptor) noexcept;

}  // namespace tranca::inline v2::detail::os
