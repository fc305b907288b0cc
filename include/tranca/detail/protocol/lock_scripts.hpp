#pragma once

#include <cstdint>
#include <string_view>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What a release or extension found on the server. The values are the replies of the scripts.
enum class ownership {
    ours = 1,      ///< The owner token held the lock, so the operation has succeeded.
    absent = 0,    ///< The owner token held nothing.
    foreign = -1,  ///< Another owner has the key.
};

/// Converts the reply of a script. Throws errc::protocol if it is out of range.
[[nodiscard]] inline ownership to_ownership(std::int64_t code) {
    if (code < -1 || code > 1) throw error(errc::protocol, "expected 1, 0 or -1");
    return static_cast<ownership>(code);
}

/// Deletes the lock KEYS[1], unless it holds another owner token than ARGV[1]. This replaces the WATCH loop of
/// *Redis in Action*, listing 6.10. Returns 1 if it was deleted, 0 if it did not exist, and -1 if it has another owner.
inline constexpr std::string_view check_and_delete = R"lua(
local owner = redis.call('GET', KEYS[1])
if owner and owner ~= ARGV[1] then return -1 end
return redis.call('DEL', KEYS[1])
)lua";

/// Sets the TTL of the lock KEYS[1] to ARGV[2] milliseconds if it holds the owner token ARGV[1], and returns an
/// `ownership`. A naive_lock passes an empty TTL, and so only checks its owner.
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
