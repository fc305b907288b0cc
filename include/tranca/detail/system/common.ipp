// Code shared by Winsock and POSIX, and portable fallbacks for the optimizations in linux.ipp.

#include <tranca/detail/system/native.hpp>

#include <algorithm>
#include <cstring>
#include <memory>

#include <tranca/detail/system/socket_options.hpp>

namespace tranca::inline TRANCA_ABI::detail::os {

namespace {

socket_address address_of(int family, const void* bytes, std::size_t size) noexcept {
    socket_address address{.family = family, .size = size};
    static_assert(sizeof(sockaddr_storage) <= sizeof address.bytes && sizeof(sockaddr_un) <= sizeof address.bytes);
    std::memcpy(address.bytes.data(), bytes, size);
    return address;
}

bool is_address_of(int family, const std::string& text) noexcept {
    start_sockets();
    in6_addr ignored{};
    return ::inet_pton(family, text.c_str(), &ignored) == 1;
}

}  // namespace

std::size_t max_socket_path() noexcept { return sizeof(sockaddr_un::sun_path) - 1; }

socket_address unix_address(const std::string& path) noexcept {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, max_socket_path());
    return address_of(AF_UNIX, &address, sizeof address);
}

bool is_ipv4_address(const std::string& text) noexcept { return is_address_of(AF_INET, text); }
bool is_ipv6_address(const std::string& text) noexcept { return is_address_of(AF_INET6, text); }

lookup_result look_up(const std::string& host, std::uint16_t port) {
    start_sockets();
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* first = nullptr;
    lookup_result result;
    if (const int status = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &first); status != 0) {
#ifdef _WIN32
        result.failure = last_error();
#else
        if (status == EAI_SYSTEM) result.failure = last_error();
        result.reason = ::gai_strerror(status);
#endif
        return result;
    }
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> list{first, &::freeaddrinfo};
    for (const auto* entry = first; entry != nullptr; entry = entry->ai_next)
        result.addresses.push_back(address_of(entry->ai_family, entry->ai_addr, entry->ai_addrlen));
    return result;
}

std::pair<std::string, std::uint16_t> host_and_port(const socket_address& address) {
    const auto* const source = static_cast<const sockaddr*>(static_cast<const void*>(address.bytes.data()));
    constexpr socklen_t capacity = 128;
    std::array<char, capacity> host{}, port{};
    if (::getnameinfo(source, static_cast<socklen_t>(address.size), host.data(), capacity, port.data(), capacity,
                      NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return {};
    return {host.data(), static_cast<std::uint16_t>(std::stoi(port.data()))};
}

std::error_code begin_connect(int descriptor, const socket_address& address) noexcept {
    const auto* const target = static_cast<const sockaddr*>(static_cast<const void*>(address.bytes.data()));
    if (::connect(native_socket(descriptor), target, static_cast<socklen_t>(address.size)) == 0) return {};
#ifdef _WIN32
    const bool has_begun = would_block();
#else
    const bool has_begun = errno == EINPROGRESS || errno == EINTR;
#endif
    return has_begun ? std::error_code{} : last_error();
}

std::error_code connect_result(int descriptor) noexcept {
    int failure = 0;
    socklen_t size = sizeof failure;
    if (::getsockopt(native_socket(descriptor), SOL_SOCKET, SO_ERROR, reinterpret_cast<char*>(&failure), &size) != 0)
        return last_error();
    return {failure, std::system_category()};
}

void set_tcp_limits(int descriptor, const tcp_limits& limits) noexcept {
    disable_nagle(native_socket(descriptor));
    enable_keepalive(native_socket(descriptor), limits.idle, limits.between_probes);
#ifdef TRANCA_SYSTEM_LINUX
    set_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, limits.unacknowledged.count());
#endif
}

std::ptrdiff_t peek(int descriptor) noexcept {
    char byte = 0;
    return ::recv(native_socket(descriptor), &byte, 1, MSG_PEEK);
}

event::~event() {
    if (write_end_ != read_end_) close(write_end_);
    if (read_end_ >= 0) close(read_end_);
}

#ifndef TRANCA_SYSTEM_LINUX

void use_scheduling_of_main_thread() noexcept {}

void wake_flag::set() noexcept {
    if (state_.exchange(is_set) != has_sleeper) return;
    const std::lock_guard lock{mutex_};
    changed_.notify_one();
}

void wake_flag::wait_until(std::chrono::steady_clock::time_point when) noexcept {
    using clock = std::chrono::steady_clock;
    std::unique_lock lock{mutex_};
    for (auto now = clock::now(); now < when; now = clock::now()) {
        int state = is_clear;
        if (!state_.compare_exchange_strong(state, has_sleeper) && state == is_set) break;
        changed_.wait_until(lock, (std::min)(when, now + std::chrono::hours{24}));  // The cap avoids overflow.
    }
    take();
}

#endif

}  // namespace tranca::inline TRANCA_ABI::detail::os
