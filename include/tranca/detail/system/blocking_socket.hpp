#pragma once

// What tranca needs from the operating system to use the blocking socket of a redisContext safely.

#ifdef _WIN32
#include <winsock2.h>
#else
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>
#endif

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <tranca/detail/system/host.hpp>
#include <tranca/detail/system/resolver.hpp>
#include <tranca/detail/system/socket_options.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

[[nodiscard]] inline timeval to_timeval(std::chrono::milliseconds time) noexcept {
    return {static_cast<decltype(timeval::tv_sec)>(time.count() / 1000),
            static_cast<decltype(timeval::tv_usec)>(time.count() % 1000 * 1000)};
}

/// Returns whether the last read or write of this thread failed because of the socket's own timeout.
[[nodiscard]] inline bool has_socket_timed_out() noexcept { return errno == EAGAIN || errno == ETIMEDOUT; }

using poll_timeout = std::chrono::duration<int, std::milli>;

#ifndef _WIN32

inline constexpr int no_socket = -1;

inline void poll_sockets(pollfd* entries, std::size_t count, poll_timeout timeout) noexcept {
    ::poll(entries, static_cast<nfds_t>(count), timeout.count());
}

inline void set_blocking(int socket, bool is_blocking) noexcept {
    const int flags = ::fcntl(socket, F_GETFL);
    ::fcntl(socket, F_SETFL, is_blocking ? flags & ~O_NONBLOCK : flags | O_NONBLOCK);
}

/// Returns the socket's receive timeout, or zero if it has none.
[[nodiscard]] inline std::chrono::milliseconds receive_timeout(int socket) noexcept {
    using namespace std::chrono;
    timeval timeout{};
    socklen_t size = sizeof timeout;
    ::getsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, &size);
    return seconds{timeout.tv_sec} + ceil<milliseconds>(microseconds{timeout.tv_usec});
}

inline void close_on_exec(int socket) noexcept { ::fcntl(socket, F_SETFD, FD_CLOEXEC); }

[[nodiscard]] inline bool is_standard_stream(int descriptor) noexcept {
    return descriptor >= STDIN_FILENO && descriptor <= STDERR_FILENO;
}

/// Occupies the descriptors of closed standard streams with a read-only /dev/null. If a socket got one of them, the
/// program's output would go to the server, and a TLS context cannot be moved to another descriptor afterward.
inline void reserve_standard_streams() noexcept {
    for (;;) {
        const int lowest = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (is_standard_stream(lowest)) continue;
        if (lowest >= 0) ::close(lowest);
        return;
    }
}

#else

inline constexpr SOCKET no_socket = INVALID_SOCKET;

inline void poll_sockets(pollfd* entries, std::size_t count, poll_timeout timeout) noexcept {
    ::WSAPoll(entries, static_cast<ULONG>(count), timeout.count());
}

inline void set_blocking(SOCKET socket, bool is_blocking) noexcept {
    u_long is_non_blocking = is_blocking ? 0 : 1;
    ::ioctlsocket(socket, static_cast<long>(FIONBIO), &is_non_blocking);
}

[[nodiscard]] inline std::chrono::milliseconds receive_timeout(SOCKET socket) noexcept {
    DWORD timeout = 0;
    int size = sizeof timeout;
    ::getsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, reinterpret_cast<char*>(&timeout), &size);
    return std::chrono::milliseconds{timeout};
}

inline void close_on_exec(SOCKET socket) noexcept {
    ::SetHandleInformation(reinterpret_cast<HANDLE>(socket), HANDLE_FLAG_INHERIT, 0);
}

// Sockets and files do not share their numbers on Windows.
[[nodiscard]] inline bool is_standard_stream(SOCKET) noexcept { return false; }
inline void reserve_standard_streams() noexcept {}

#endif

/// Waits for `events` or a failure. Returns the events that have occurred, or zero after the timeout or a signal.
inline short wait_until_ready(socket_handle socket, short events, poll_timeout timeout) noexcept {
    pollfd entry{socket, events, 0};
    poll_sockets(&entry, 1, timeout);
    return entry.revents;
}

[[nodiscard]] inline bool wait_until_readable(socket_handle socket, poll_timeout timeout) noexcept {
    return wait_until_ready(socket, POLLIN, timeout) != 0;
}

/// Returns whether the peer has closed or reset the connection. A readable socket is not necessarily closed, because
/// the unread data may be a TLS session ticket or a RESP3 push message.
[[nodiscard]] inline bool is_closed_by_peer(socket_handle socket) noexcept {
#ifdef POLLRDHUP
    // POLLRDHUP detects a close even behind unread data, such as the close_notify of TLS.
    return wait_until_ready(socket, POLLRDHUP, poll_timeout::zero()) != 0;
#else
    if (!wait_until_readable(socket, poll_timeout::zero())) return false;
    char byte = 0;
    return ::recv(socket, &byte, 1, MSG_PEEK) <= 0;
#endif
}

struct finished_connect {
    std::size_t index;
    std::error_code failure;
};

/// Waits until one of several non-blocking connects has finished. Returns nothing after the timeout or a signal.
[[nodiscard]] inline std::optional<finished_connect> wait_for_connect(const std::vector<socket_handle>& sockets,
                                                                      poll_timeout timeout) {
    std::vector<pollfd> entries;
    for (const auto socket : sockets)
        entries.push_back({socket, POLLOUT, 0});
    poll_sockets(entries.data(), entries.size(), timeout);
    for (std::size_t i = 0; i < entries.size(); ++i) {
        if (entries[i].revents == 0) continue;
        return finished_connect{i, {get_option(sockets[i], SOL_SOCKET, SO_ERROR), std::system_category()}};
    }
    return std::nullopt;
}

// While a sigpipe_guard exists, this thread can write to the socket without being killed if the peer has closed it.
// Calling note_success() after the last write saves a system call.
#if defined(_WIN32)

struct sigpipe_guard {
    explicit sigpipe_guard(SOCKET) noexcept {}
    void note_success() noexcept {}
};

#elif defined(SO_NOSIGPIPE)

struct sigpipe_guard {
    explicit sigpipe_guard(int socket) noexcept {
        const int on = 1;
        ::setsockopt(socket, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on);
    }
    void note_success() noexcept {}
};

#else

// Linux has no SO_NOSIGPIPE and hiredis does not pass MSG_NOSIGNAL, so the signal is blocked and then discarded.
class sigpipe_guard {
public:
    explicit sigpipe_guard(int /*socket*/) noexcept {
        sigemptyset(&sigpipe_);
        sigaddset(&sigpipe_, SIGPIPE);
        sigset_t signals;
        ::pthread_sigmask(SIG_BLOCK, &sigpipe_, &signals);
        was_blocked_ = sigismember(&signals, SIGPIPE) == 1;
        was_pending_ = was_blocked_ && ::sigpending(&signals) == 0 && sigismember(&signals, SIGPIPE) == 1;
    }

    ~sigpipe_guard() {
        const timespec no_wait{};
        if (!has_succeeded_ && !was_pending_) ::sigtimedwait(&sigpipe_, nullptr, &no_wait);
        if (!was_blocked_) ::pthread_sigmask(SIG_UNBLOCK, &sigpipe_, nullptr);
    }

    sigpipe_guard(const sigpipe_guard&) = delete;
    sigpipe_guard& operator=(const sigpipe_guard&) = delete;

    void note_success() noexcept { has_succeeded_ = true; }

private:
    sigset_t sigpipe_{};
    bool has_succeeded_ = false;
    bool was_blocked_ = false;
    bool was_pending_ = false;  // A SIGPIPE that was already pending is the application's, and is not discarded.
};

#endif

/// Writes to a blocking socket without raising SIGPIPE, and removes what was written from `bytes`. Returns the failure,
/// which is std::errc::timed_out for the socket's own timeout. An interruption by a signal is not a failure.
[[nodiscard]] inline std::error_code send_without_sigpipe(socket_handle socket, std::string_view& bytes) noexcept {
    const auto timed_out = std::make_error_code(std::errc::timed_out);
#ifdef _WIN32
    const auto size = (std::min)(bytes.size(), std::size_t{1} << 30);
    const auto sent = ::send(socket, bytes.data(), static_cast<int>(size), 0);
    const int code = ::WSAGetLastError();
    if (sent < 0) return code == WSAETIMEDOUT ? timed_out : std::error_code{code, std::system_category()};
#else
#ifdef SO_NOSIGPIPE  // Older versions of macOS ignore MSG_NOSIGNAL.
    const sigpipe_guard no_sigpipe{socket};
#endif
    const auto sent = ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) return {};
    if (sent < 0) return has_socket_timed_out() ? timed_out : std::error_code{errno, std::generic_category()};
#endif
    bytes.remove_prefix(static_cast<std::size_t>(sent));
    return {};
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
