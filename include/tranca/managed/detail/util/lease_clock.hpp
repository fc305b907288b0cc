#pragma once

// The clock that leases are measured with. Unlike the steady clock, it keeps running while the machine is suspended.

#include <tranca/managed/detail/config.hpp>
#include <tranca/time.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using lease_time = std::chrono::time_point<struct lease_clock, clock::duration>;

[[nodiscard]] lease_time lease_now() noexcept;

/// Converts steady-clock times to lease times. Construct it before sending the request whose time it converts, so that
/// a system suspend during the request counts against the lease.
class lease_clock_offset {
public:
    lease_clock_offset() noexcept;
    explicit lease_clock_offset(clock::duration offset) noexcept : offset_(offset) {}

    [[nodiscard]] lease_time lease_time_of(clock::time_point time) const noexcept {
        return lease_time{time.time_since_epoch() + offset_};
    }

private:
    clock::duration offset_;
};

/// Converts a lease time to the steady clock. A later suspension makes the result too late.
[[nodiscard]] clock::time_point steady_time_of(lease_time time) noexcept;

}  // namespace tranca::inline TRANCA_ABI::managed::detail
