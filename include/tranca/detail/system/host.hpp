#pragma once

// What tranca needs from the operating system: the clock for leases, the identity of the process, and random bytes.

#include <chrono>
#include <cstddef>
#include <string>
#include <system_error>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Reads a monotonic clock that keeps running while the machine is suspended, if the platform has one.
[[nodiscard]] std::chrono::nanoseconds time_with_suspensions() noexcept;

/// Initializes Winsock. This must precede any other Winsock call.
void start_sockets() noexcept;

/// Fills a buffer of at most 256 bytes from the system's random source, and returns the failure, if any.
[[nodiscard]] std::error_code fill_random(unsigned char* bytes, std::size_t size) noexcept;

/// Returns the process ID without a system call, because every acquire and release checks for fork() several times.
[[nodiscard]] int cached_process_id() noexcept;

/// Returns "<host>:<pid>", which identifies a holder.
[[nodiscard]] std::string process_label();

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/system/host.ipp>
#endif
