#pragma once

// Converts stream IDs to fencing tokens.
//
// A fencing token is derived from the ID of a Redis stream entry, "<milliseconds>-<sequence>". These IDs follow the
// server's clock, and keep increasing even if that clock goes backward.

#include <cstdint>
#include <string_view>

#include <tranca/detail/util/parsing.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The distance between consecutive fencing tokens. It must never shrink, because storage that has recorded a token
/// would reject the smaller ones of every later holder.
inline constexpr std::uint64_t fences_per_grant = 64;

/// The encoding has room for this many grants per millisecond. The script of fenced_lock relies on it.
inline constexpr std::uint64_t grants_per_millisecond = 64;

inline constexpr std::uint64_t start_of_2012 = 1'325'376'000'000;  // Unix time in milliseconds.

/// Returns the fencing token for a stream ID. Tokens stay below 2^53 until 2081, so that Lua and JavaScript compare
/// them exactly. Throws errc::protocol for an ID that the encoding has no room for.
[[nodiscard]] inline std::uint64_t fence_of(std::string_view id) {
    const auto time = parse_integer<std::uint64_t>(take_item(id, "-")).value_or(0);
    const auto sequence = parse_integer<std::uint64_t>(id);
    if (time <= start_of_2012 || !sequence || *sequence >= grants_per_millisecond)
        throw error(errc::protocol, "the stream ID does not map to a fencing token");
    return ((time - start_of_2012) * grants_per_millisecond + *sequence) * fences_per_grant;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
