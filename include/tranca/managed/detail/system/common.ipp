// Code shared by Winsock and POSIX, and portable fallbacks for the optimizations in linux.ipp.

#include <tranca/managed/detail/system/native.hpp>

#include <algorithm>

#include <tranca/detail/system/resolver.hpp>
#include <tranca/detail/system/socket_options.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

namespace {

bool is_address_of(int family, const std::string& text) noexcept {
    start_sockets();
    in6_addr ignored{};
    return ::inet_pton(family, text.c_str(), &ignored) == 1;
}

}  // namespace

socket_address unix_address(const std::string& path) noexcept {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, max_unix_socket_path);
    static_assert(sizeof address <= sizeof(sockaddr_storage));
    return {AF_UNIX, &address, sizeof address};
}

bool is_ipv4_address(const std::string& text) noexcept { return is_address_of(AF_INET, text); }
bool is_ipv6_address(const std::string& text) noexcept { return is_address_of(AF_INET6, text); }

std::error_code begin_connect(int descriptor, const socket_address& address) noexcept {
    if (::connect(native_socket(descriptor), address.get(), static_cast<socklen_t>(address.size)) == 0) return {};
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os
