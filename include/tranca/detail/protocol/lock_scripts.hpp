#pragma once

#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Deletes the lock KEYS[1], unless it holds another owner token than ARGV[1]. This replaces the WATCH loop of
/// *Redis in Action*, listing 6.10. Returns 1 if it was deleted, 0 if it did not exist, and -1 if it has another owner.
inline constexpr std::string_view check_and_delete = R"lua(
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return -1 end
return redis.call('DEL', KEYS[1])
)lua";

/// Makes the same check with the same results, but sets the TTL to ARGV[2] milliseconds unless that is empty.
inline constexpr std::string_view check_and_expire = R"lua(
local owner = redis.call('GET', KEYS[1])
if not owner then return 0 end
if owner ~= ARGV[1] then return -1 end
if ARGV[2] ~= '' then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 1
)lua";

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
