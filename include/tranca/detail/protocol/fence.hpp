#pragma once

// Issues fencing tokens.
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

/// The distance between consecutive fencing tokens. Version 4 reserved this many tokens with each grant, so that
/// threads could pass a lock on without a round trip. Nothing uses the gaps anymore, but every token is multiplied by
/// this factor, so it has to stay 64. With a smaller factor, storage that has recorded a token would reject all later
/// holders. With a larger one, storage would reject the processes that still run an earlier version.
inline constexpr std::uint64_t fences_per_grant = 64;

/// The encoding has room for this many grants per millisecond. The 64 in set_with_fence() is the same limit, beyond
/// which that function moves on to the next millisecond.
inline constexpr std::uint64_t grants_per_millisecond = 64;

inline constexpr std::uint64_t start_of_2012 = 1'325'376'000'000;  // Unix time in milliseconds.

/// Defines the Lua function that takes a free lock, and returns the stream ID for its fencing token. The stream
/// remembers its last ID for at least 30 seconds, in case the clock is set back. SET comes last so that a failure
/// leaves no lock.
inline constexpr std::string_view set_with_fence_function = R"lua(
local function set_with_fence(lock, fences, owner, ttl)
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= 64 then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  if redis.call('PTTL', fences) < 30000 then redis.call('PEXPIRE', fences, '30000') end
  redis.call('SET', lock, owner, 'NX', 'PX', ttl)
  return id
end
)lua";

/// Returns the claim of a fenced_lock, which calls set_with_fence() unless the lock is busy. If the application's
/// client sends the claim twice, the second execution finds its own owner token, and succeeds too.
[[nodiscard]] inline std::string fenced_claim_script() {
    constexpr std::string_view claim = R"lua(
local holder = redis.call('GET', KEYS[1])
if holder and holder ~= ARGV[1] then return nil end
return set_with_fence(KEYS[1], KEYS[2], ARGV[1], ARGV[2])
)lua";
    return std::string{set_with_fence_function}.append(claim);
}

/// Returns the fencing token for a stream ID. Tokens stay below 2^53 until 2081, so that Lua and JavaScript compare
/// them exactly. Throws errc::protocol for an ID that the encoding has no room for.
[[nodiscard]] inline std::uint64_t fence_of(std::string_view id) {
    const auto time = parse_integer<std::uint64_t>(take_item(id, "-")).value_or(0);
    const auto sequence = parse_integer<std::uint64_t>(id);
    if (time <= start_of_2012 || !sequence || *sequence >= grants_per_millisecond)
        throw error(errc::protocol, "the stream ID does not map to a fencing token");
    return ((time - start_of_2012) * grants_per_millisecond + *sequence) * fences_per_grant;
}

/// The inverse of fence_of().
[[nodiscard]] inline std::string id_of(std::uint64_t fence) {
    const auto grants = fence / fences_per_grant;
    const auto time = start_of_2012 + grants / grants_per_millisecond;
    return std::to_string(time) + '-' + std::to_string(grants % grants_per_millisecond);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
