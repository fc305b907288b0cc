#pragma once

// The parts of a TTL on which a holder must not rely.

#include <chrono>

#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// How far a key's expiry may deviate from its TTL. The server counts from the start of the current millisecond.
/// Since Redis 7.2, active expiry removes a key when its last millisecond starts.
inline constexpr milliseconds expiry_precision{1};

/// Returns how far the client's and the server's clock may diverge during one TTL.
[[nodiscard]] constexpr clock::duration drift_allowance(clock::duration ttl) noexcept { return ttl / 1'000; }

/// Returns the safety margin that applies unless the options set one.
[[nodiscard]] constexpr clock::duration default_margin(clock::duration ttl) noexcept { return ttl / 10; }

/// Returns for how long after sending its request a holder may rely on a lease.
[[nodiscard]] constexpr clock::duration usable_time(clock::duration ttl, clock::duration margin) noexcept {
    return ttl - expiry_precision - drift_allowance(ttl) - margin;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
