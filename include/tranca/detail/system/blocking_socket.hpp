#pragma once

// What the basic tier needs from the operating system to use the blocking socket of a redisContext safely.

#ifdef _WIN32
#include <winsock2.h>
#else
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#endif

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>

namespace tranca {
inline namespace v2_1 {
namespace detail::os {

[[nodiscard]] inline timeval to_timeval(std::chrono::milliseconds time) noexcept {
    return {static_cast<decltype(timeval::tv_sec)>(time.count() / 1000),
            static_cast<decltype(timeval::tv_usec)>(time.count() % 1000 * 1000)};
}

/// Returns whether the last read or write of this thread failed because of the socket's own timeout.
[[nodiscard]] inline bool has_socket_timed_out() noexcept { return errno == EAGAIN || errno == ETIMEDOUT; }

#ifndef _WIN32

inline constexpr std::size_t max_unix_socket_path = sizeof(sockaddr_un::sun_path) - 1;
inline constexpr int no_socket = -1;

/// Waits until a read would not block. Returns false after the timeout, or if a signal interrupts the wait.
[[nodiscard]] inline bool wait_until_readable(int socket, std::chrono::duration<int, std::milli> timeout) noexcept {
    pollfd entry{socket, POLLIN, 0};
    return ::poll(&entry, 1, timeout.count()) > 0;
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

#else

inline constexpr std::size_t max_unix_socket_path = 107;
inline constexpr SOCKET no_socket = INVALID_SOCKET;

[[nodiscard]] inline bool wait_until_readable(SOCKET socket, std::chrono::duration<int, std::milli> timeout) noexcept {
    WSAPOLLFD entry{socket, POLLIN, 0};
    return ::WSAPoll(&entry, 1, timeout.count()) > 0;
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

#endif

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

// Linux has no such socket option and hiredis does not pass MSG_NOSIGNAL, so the signal is blocked and then discarded.
class sigpipe_guard {
public:
    explicit sigpipe_guard(int /*socket*/) noexcept {
        sigemptyset(&sigpipe_);
        sigaddset(&sigpipe_, SIGPIPE);
        ::pthread_sigmask(SIG_BLOCK, &sigpipe_, &previous_mask_);
        sigset_t pending;
        was_pending_ = sigismember(&previous_mask_, SIGPIPE) == 1 && ::sigpending(&pending) == 0 &&
                       sigismember(&pending, SIGPIPE) == 1;
    }

    ~sigpipe_guard() {
        const timespec no_wait{};
        if (!has_succeeded_ && !was_pending_) ::sigtimedwait(&sigpipe_, nullptr, &no_wait);
        ::pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr);
    }

    sigpipe_guard(const sigpipe_guard&) = delete;
    sigpipe_guard& operator=(const sigpipe_guard&) = delete;

    void note_success() noexcept { has_succeeded_ = true; }

private:
    sigset_t sigpipe_{};
    sigset_t previous_mask_{};
    bool has_succeeded_ = false;
    bool was_pending_ = false;  // That signal belongs to the application.
};

#endif

}  // namespace detail::os
}  // namespace v2_1
}  // namespace tranca
