#pragma once

// Converts between fencing tokens and stream IDs.
//
// A fencing token is derived from the ID of a Redis stream entry, "<milliseconds>-<sequence>". These IDs follow the
// server's clock, and keep increasing even if that clock goes backward.

#include <cstdint>
#include <string>
#include <string_view>

#include <tranca/detail/util/parsing.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Each grant reserves this many fencing tokens, so that the threads of a managed client can pass the lock on
/// without a round trip.
inline constexpr std::uint64_t fences_per_grant = 64;

/// The encoding has room for this many grants per millisecond. The scripts of fenced_lock and mutex_fence.lua rely on
/// it.
inline constexpr std::uint64_t grants_per_millisecond = 64;

inline constexpr std::uint64_t start_of_2012 = 1'325'376'000'000;  // Unix time in milliseconds.

/// Returns the fencing token for a stream ID, or 0 if the server has issued too many IDs in that millisecond. Tokens
/// stay below 2^53 until 2081, so that Lua and JavaScript compare them exactly. Throws errc::protocol for a bad ID.
[[nodiscard]] inline std::uint64_t fence_of(std::string_view id) {
    const auto time = parse_integer<std::uint64_t>(take_item(id, "-")).value_or(0);
    const auto sequence = parse_integer<std::uint64_t>(id);
    if (time <= start_of_2012 || !sequence) throw error(errc::protocol, "invalid stream ID");
    if (*sequence >= grants_per_millisecond) return 0;
    return ((time - start_of_2012) * grants_per_millisecond + *sequence) * fences_per_grant;
}

/// Like fence_of(), but throws instead of returning 0. An ID issued by a script always maps to a fencing token.
[[nodiscard]] inline std::uint64_t required_fence_of(std::string_view id) {
    const auto fence = fence_of(id);
    if (fence == 0) throw error(errc::protocol, "the stream ID does not map to a fencing token");
    return fence;
}

/// The inverse of fence_of().
[[nodiscard]] inline std::string id_of(std::uint64_t fence) {
    const auto grants = fence / fences_per_grant;
    return std::to_string(start_of_2012 + grants / grants_per_millisecond) + '-' +
           std::to_string(grants % grants_per_millisecond);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
