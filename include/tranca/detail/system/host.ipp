#pragma once

#include <tranca/detail/system/host.hpp>

#ifdef _WIN32
#include <winsock2.h>  // This includes <windows.h>, and must come first.

#include <bcrypt.h>
#ifdef _MSC_VER  // Programs that are built without CMake get no link flags.
#pragma comment(lib, "bcrypt")
#pragma comment(lib, "ws2_32")
#endif
#else
#include <sys/types.h>

#include <pthread.h>
#include <sys/random.h>
#include <unistd.h>
#endif

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

TRANCA_INLINE std::chrono::nanoseconds time_with_suspensions() noexcept {
#if defined(_WIN32)
    return std::chrono::steady_clock::now().time_since_epoch();  // The performance counter includes standby.
#else
    timespec now{};
#ifdef __APPLE__
    ::clock_gettime(CLOCK_MONOTONIC_RAW, &now);
#else
    ::clock_gettime(CLOCK_BOOTTIME, &now);
#endif
    return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
#endif
}

TRANCA_INLINE void start_sockets() noexcept {
#ifdef _WIN32
    [[maybe_unused]] static const int result = [] {
        WSADATA details{};
        return ::WSAStartup(MAKEWORD(2, 2), &details);
    }();
#endif
}

[[nodiscard]] inline std::string host_name() {
    start_sockets();
    constexpr int max_size = 255;
    std::array<char, max_size + 1> name{};
    const int status = ::gethostname(name.data(), max_size);
    return status == 0 && name.front() != '\0' ? name.data() : "unknown";
}

TRANCA_INLINE std::error_code fill_random(unsigned char* bytes, std::size_t size) noexcept {
#ifdef _WIN32
    if (::BCryptGenRandom(nullptr, bytes, static_cast<ULONG>(size), BCRYPT_USE_SYSTEM_PREFERRED_RNG) >= 0) return {};
    return std::make_error_code(std::errc::io_error);
#else
    if (::getentropy(bytes, size) == 0) return {};
    return {errno, std::generic_category()};
#endif
}

TRANCA_INLINE int cached_process_id() noexcept {
#ifdef _WIN32
    return static_cast<int>(::GetCurrentProcessId());
#else
    static int cached = ::getpid();
    static const bool is_updated_by_fork = ::pthread_atfork(nullptr, nullptr, [] { cached = ::getpid(); }) == 0;
    return is_updated_by_fork ? cached : ::getpid();
#endif
}

/// Returns the host name without the characters that separate the parts of an owner token.
[[nodiscard]] inline std::string host_label() {
    const auto is_unusual = [](char c) {
        const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        return !is_letter && (c < '0' || c > '9') && c != '.' && c != '-';
    };
    auto name = host_name();
    std::replace_if(name.begin(), name.end(), is_unusual, '_');
    return name;
}

TRANCA_INLINE std::string process_label() {
    // The string is leaked, because the destructor of a static object may still acquire a lock at exit.
    static const auto* const host = new std::string{host_label()};
    return *host + ':' + std::to_string(cached_process_id());
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
