#pragma once

// Socket addresses and DNS resolution.

#ifdef _WIN32
#include <winsock2.h>  // The other Windows headers need this one first.

#include <ws2tcpip.h>
#else
#include <netdb.h>
#include <sys/socket.h>
#include <sys/un.h>
#endif

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// The maximum length of a Unix socket path, in bytes.
#ifdef _WIN32
inline constexpr std::size_t max_unix_socket_path = 107;
#else
inline constexpr std::size_t max_unix_socket_path = sizeof(sockaddr_un::sun_path) - 1;
#endif

struct numeric_address {
    std::string host;
    std::uint16_t port = 0;

    bool operator==(const numeric_address& other) const { return host == other.host && port == other.port; }
};

/// Returns the IP address and the port of a socket address, or an empty host if it has none.
[[nodiscard]] inline numeric_address to_numeric(const addrinfo& address) {
    constexpr socklen_t capacity = 128;
    std::array<char, capacity> host{};
    std::array<char, capacity> port{};
    const int status = ::getnameinfo(address.ai_addr, static_cast<socklen_t>(address.ai_addrlen), host.data(), capacity,
                                     port.data(), capacity, NI_NUMERICHOST | NI_NUMERICSERV);
    if (status != 0) return {};
    return {host.data(), static_cast<std::uint16_t>(std::stoi(port.data()))};
}

struct lookup_result {
    std::vector<numeric_address> addresses;  ///< IPv4 addresses come first, as in hiredis.
    std::string reason;                      ///< Why there are no addresses.
};

/// Resolves a host name. Blocks without a timeout.
[[nodiscard]] inline lookup_result look_up(const std::string& host, int port) {
    start_sockets();
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* first = nullptr;
    const auto service = std::to_string(port);
    const int status = ::getaddrinfo(host.c_str(), service.c_str(), &hints, &first);
    if (status != 0) {
#ifdef _WIN32
        const std::error_code failure{status, std::system_category()};
#else
        if (status != EAI_SYSTEM) return {{}, ::gai_strerror(status)};
        const std::error_code failure{errno, std::generic_category()};
#endif
        return {{}, failure.message()};
    }
    const std::shared_ptr<addrinfo> owner{first, ::freeaddrinfo};
    lookup_result result;
    for (const int family : {AF_INET, AF_INET6}) {
        for (const auto* entry = first; entry != nullptr; entry = entry->ai_next)
            if (entry->ai_family == family) result.addresses.push_back(to_numeric(*entry));
    }
    return result;
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
