#pragma once

// The acquire of px_lock::reading().

#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/leases/claim_requests.hpp>
#include <tranca/detail/protocol/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns whether a command is known never to write. Others are not safe to run in an attempt, which may be repeated.
[[nodiscard]] inline bool only_reads(std::string_view name) noexcept {
    // clang-format off
    return is_one_of(name, {
        "EXISTS", "TYPE", "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "DUMP", "SORT_RO", "TIME",
        "GET", "MGET", "GETRANGE", "STRLEN", "LCS", "GETBIT", "BITCOUNT", "BITPOS", "BITFIELD_RO",
        "HGET", "HMGET", "HGETALL", "HKEYS", "HVALS", "HLEN", "HEXISTS", "HSTRLEN", "HRANDFIELD", "HSCAN",
        "LINDEX", "LLEN", "LPOS", "LRANGE",
        "SCARD", "SISMEMBER", "SMISMEMBER", "SMEMBERS", "SRANDMEMBER", "SSCAN", "SDIFF", "SINTER", "SINTERCARD", "SUNION",
        "ZCARD", "ZCOUNT", "ZLEXCOUNT", "ZSCORE", "ZMSCORE", "ZRANK", "ZREVRANK", "ZRANDMEMBER", "ZSCAN",
        "ZRANGE", "ZRANGEBYSCORE", "ZRANGEBYLEX", "ZREVRANGE", "ZREVRANGEBYSCORE", "ZREVRANGEBYLEX",
        "ZDIFF", "ZINTER", "ZINTERCARD", "ZUNION",
        "XLEN", "XRANGE", "XREVRANGE", "XREAD", "XPENDING", "GEOPOS", "GEODIST", "GEOHASH", "GEOSEARCH", "JSON.GET"});
    // clang-format on
}

/// Throws errc::invalid_argument unless claim_and_read() can run these commands.
inline void require_reads(const holder_store& lock, const std::vector<command_words>& reads) {
    require_commands(reads);
    for (const auto& each : reads) {
        require_scriptable(each);
        if (!only_reads(each.front()))
            throw error(errc::invalid_argument, printable(each.front(), 30) + " is not known to be read-only");
    }
    if (lock.redis.may_resend())
        throw error(errc::invalid_argument, "the connection must forward with delivery::at_most_once");
}

/// Runs SET NX PX and, if that takes the lock, the reads in the same script. A read that fails releases the lock again.
[[nodiscard]] inline bool claim_and_read(claim_requests& redis, const std::string& key, const std::string& owner,
                                         const std::string& ttl_ms, const std::vector<command_words>& reads) {
    constexpr std::string_view set_and_read = R"lua(
if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return nil end
local replies, succeeded = run_commands(3)
if not succeeded then redis.call('DEL', KEYS[1]) end
return replies
)lua";
    const auto script = std::string{run_commands_function}.append(set_and_read);
    const scripted_transaction request{reads, {key}, {owner, ttl_ms}};
    const auto replies = redis.command(request.eval(script));
    if (replies.is_nil()) return false;
    require_all_succeeded(replies, reads);
    redis.replies = replies;
    return true;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
