#pragma once

#ifdef _WIN32
#include <winsock2.h>
#include <ws2tcpip.h>
#else
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#endif

#include <chrono>
#include <cstdint>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

#ifdef _WIN32
using socket_handle = SOCKET;
#else
using socket_handle = int;
#endif

/// Returns the value of an integer option, or zero if the socket does not support it.
[[nodiscard]] inline int get_option(socket_handle socket, int level, int option) noexcept {
    int value = 0;
    socklen_t size = sizeof value;
    ::getsockopt(socket, level, option, reinterpret_cast<char*>(&value), &size);
    return value;
}

/// Sets an integer option if the socket supports it.
inline void set_option(socket_handle socket, int level, int option, std::int64_t number) noexcept {
    const auto value = static_cast<int>(number);
    ::setsockopt(socket, level, option, reinterpret_cast<const char*>(&value), sizeof value);
}

inline void disable_nagle(socket_handle socket) noexcept { set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1); }

[[nodiscard]] inline bool has_keepalive(socket_handle socket) noexcept {
    return get_option(socket, SOL_SOCKET, SO_KEEPALIVE) != 0;
}

/// Probes an idle TCP connection, so that NAT gateways and load balancers do not forget it. redisEnableKeepAlive()
/// is no substitute, because with musl it keeps the system's idle time of two hours.
inline void enable_keepalive(socket_handle socket, std::chrono::seconds idle,
                             std::chrono::seconds between_probes) noexcept {
#if defined(__APPLE__)
    constexpr int idle_option = TCP_KEEPALIVE, interval_option = TCP_KEEPINTVL;
#elif defined(_WIN32)
    constexpr int idle_option = 3, interval_option = 17;  // TCP_KEEPIDLE and TCP_KEEPINTVL, which MinGW 10 lacks
#else
    constexpr int idle_option = TCP_KEEPIDLE, interval_option = TCP_KEEPINTVL;
#endif
    set_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(socket, IPPROTO_TCP, idle_option, idle.count());
    set_option(socket, IPPROTO_TCP, interval_option, between_probes.count());
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
