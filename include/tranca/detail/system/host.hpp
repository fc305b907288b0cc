#pragma once

// What both tiers need from the operating system: the clock for leases, the identity of the process, and random bytes.

#ifdef _WIN32
#include <winsock2.h>  // This includes <windows.h>, and must come first.

#include <bcrypt.h>
#ifdef _MSC_VER  // Programs that are built without CMake get no link flags.
#pragma comment(lib, "bcrypt")
#pragma comment(lib, "ws2_32")
#endif
#else
#include <sys/types.h>

#include <sys/random.h>
#include <unistd.h>
#endif

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <ctime>
#include <string>
#include <system_error>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Reads a monotonic clock that keeps running while the machine is suspended, if the platform has one.
[[nodiscard]] inline std::chrono::nanoseconds time_with_suspensions() noexcept {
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

[[nodiscard]] inline int process_id() noexcept {
#ifdef _WIN32
    return static_cast<int>(::GetCurrentProcessId());
#else
    return ::getpid();
#endif
}

/// Initializes Winsock. This must precede any other Winsock call.
inline void start_sockets() noexcept {
#ifdef _WIN32
    [[maybe_unused]] static const int result = [] {
        WSADATA details{};
        return ::WSAStartup(MAKEWORD(2, 2), &details);
    }();
#endif
}

/// Returns the name of this machine, or "unknown".
[[nodiscard]] inline std::string host_name() {
    start_sockets();
    constexpr int max_size = 255;
    std::array<char, max_size + 1> name{};
    const int status = ::gethostname(name.data(), max_size);
    return status == 0 && name.front() != '\0' ? name.data() : "unknown";
}

/// Fills a buffer of at most 256 bytes from the system's random source, and returns the failure, if any.
[[nodiscard]] inline std::error_code fill_random(unsigned char* bytes, std::size_t size) noexcept {
#ifdef _WIN32
    if (::BCryptGenRandom(nullptr, bytes, static_cast<ULONG>(size), BCRYPT_USE_SYSTEM_PREFERRED_RNG) >= 0) return {};
    return std::make_error_code(std::errc::io_error);
#else
    if (::getentropy(bytes, size) == 0) return {};
    return {errno, std::generic_category()};
#endif
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
