#pragma once

// Converts between fencing tokens and stream IDs.
//
// A fence is made of the id of a Redis stream entry, "<milliseconds>-<sequence>". Ids always grow, by the server's
// clock or by one.

#include <tranca/detail/protocol/key.hpp>

namespace tranca::inline v2::detail {

/// Each grant reserves this many fences, so that threads can pass the lock on without a round trip.
inline constexpr std::uint64_t fences_per_grant = 64;

/// A fence has room for this many grants in one millisecond.
inline constexpr std::uint64_t grants_per_millisecond = 64;

inline constexpr std::uint64_t start_of_2012 = 1'325'376'000'000;  // in milliseconds since 1970

/// The fence of a grant; 0: the server has given out too many ids in this millisecond. Below 2^53 until the year 2081,
/// so that Lua and JavaScript can compare it. Throws errc::protocol for anything that is no id.
[[nodiscard]] inline std::uint64_t fence_of(std::string_view id) {
    const auto time = parse_integer<std::uint64_t>(take_item(id, "-")).value_or(0);
    const auto sequence = parse_integer<std::uint64_t>(id);
    if (time <= start_of_2012 || !sequence) throw error(errc::protocol, "not the id of a stream");
    if (*sequence >= grants_per_millisecond) return 0;
    return ((time - start_of_2012) * grants_per_millisecond + *sequence) * fences_per_grant;
}

/// The same for an id that a script has made, which always has a fence.
[[nodiscard]] inline std::uint64_t required_fence_of(std::string_view id) {
    const auto fence = fence_of(id);
    if (fence == 0) throw error(errc::protocol, "the id has no fence");
    return fence;
}

/// The inverse of fence_of().
[[nodiscard]] inline std::string id_of(std::uint64_t fence) {
    const auto grants = fence / fences_per_grant;
    return std::to_string(start_of_2012 + grants / grants_per_millisecond) + '-' +
           std::to_string(grants % grants_per_millisecond);
}

}  // namespace tranca::inline v2::detail
