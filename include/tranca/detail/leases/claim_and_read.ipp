#pragma once

#include <tranca/detail/leases/claim_and_read.hpp>

#include <string_view>

#include <tranca/detail/protocol/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void require_reads(const server_store& lock, const std::vector<command_words>& reads) {
    require_commands(reads);
    for (const auto& each : reads) {
        require_scriptable(each);
        if (!only_reads(each.front()))
            throw error(errc::invalid_argument, printable(each.front(), 30) + " is not known to be read-only");
    }
    if (lock.redis.may_resend())
        throw error(errc::invalid_argument, "the connection must forward with delivery::at_most_once");
}

TRANCA_INLINE bool claim_and_read(claim_requests& redis, const std::string& key, const std::string& owner,
                                  const std::string& ttl_ms, const std::vector<command_words>& reads) {
    constexpr std::string_view set_and_read = R"lua(
if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return nil end
local replies, succeeded = run_commands(3)
if not succeeded then redis.call('DEL', KEYS[1]) end
return replies
)lua";
    const auto script = std::string{run_commands_function}.append(set_and_read);
    const scripted_transaction request{reads, {key}, {owner, ttl_ms}};
    const auto replies = redis.unbatched_command(request.eval(script));
    if (replies.is_nil()) return false;
    require_all_succeeded(replies, reads);
    redis.replies = replies;
    return true;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
