#pragma once

// The platform's socket headers and shared helpers. Only files in this directory may include this header.

#include <tranca/detail/system/host.hpp>
#include <tranca/managed/detail/system/system.hpp>

#ifdef _WIN32

// <winsock2.h> includes <windows.h>, and must come before the other Windows headers.
#include <winsock2.h>

#include <afunix.h>
#include <ws2tcpip.h>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

[[nodiscard]] inline SOCKET native_socket(int descriptor) noexcept { return static_cast<SOCKET>(descriptor); }

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os

#else

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

[[nodiscard]] inline int native_socket(int descriptor) noexcept { return descriptor; }

[[nodiscard]] inline pollfd* native_entries(std::span<poll_entry> entries) noexcept {
    static_assert(readable == POLLIN && writable == POLLOUT && sizeof(poll_entry) == sizeof(pollfd));
    static_assert(offsetof(poll_entry, events) == offsetof(pollfd, events));
    static_assert(offsetof(poll_entry, revents) == offsetof(pollfd, revents));
    return reinterpret_cast<pollfd*>(entries.data());
}

/// Moves a descriptor out of the range 0 to 2, and returns any other value unchanged. A program may start with a
/// standard stream closed, and if a socket took that number, the program's output would go to the server.
[[nodiscard]] int above_standard_streams(int descriptor) noexcept;

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os

#endif
