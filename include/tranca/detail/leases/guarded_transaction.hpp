#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/protocol/scripted_transaction.hpp>
#include <tranca/detail/session/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The request behind guard::transaction() and guard::commit().
class guarded_transaction {
public:
    /// Throws errc::invalid_argument if the primitive, its connection or a command is not supported.
    guarded_transaction(const holder_store& lock, const std::string& owner, const std::vector<command_words>& commands,
                        bool releases)
        : lock_(lock),
          arguments_(commands, lock.keys, {owner, releases ? "release" : "keep", std::to_string(lock.keys.size())}) {
        require_commands(commands);
        if (!lock.is_lock())
            throw error(errc::invalid_argument, "a semaphore does not support this, because it has several holders");
        if (lock.redis.may_resend())
            throw error(errc::invalid_argument, "the connection must forward with delivery::at_most_once");
        const auto has_hash_tag = [](const std::string& each) { return each.find('{') != std::string::npos; };
        const bool may_be_in_cluster = std::any_of(arguments_.keys().begin(), arguments_.keys().end(), has_hash_tag);
        if (may_be_in_cluster) arguments_.guard_against_migration(lock.key + ":{" + lock.key + "}:absent");
    }

    /// Returns the replies from run_commands() and whether the lock was released, or nil if the lock is not held. The
    /// request is repeated only if it has certainly not run.
    [[nodiscard]] reply send() const {
        constexpr std::string_view check_and_run = R"lua(
local lock_count = tonumber(ARGV[3])
for i = 1, lock_count do
  if redis.pcall('GET', KEYS[i]) ~= ARGV[1] then return nil end
end
local replies, succeeded = run_commands(4)
if replies.err then return replies end
if not succeeded or ARGV[2] ~= 'release' then return {replies, 0} end
local deleted = redis.pcall('DEL', unpack(KEYS, 1, lock_count))
return {replies, deleted == lock_count and 1 or 0}
)lua";
        // A closed connection would leave the script in doubt, so a harmless request finds that out first.
        if (lock_.redis.may_be_stale())
            lock_.query([this] { return lock_.redis.pipeline({command_words{"GET", lock_.key}}); });

        const auto script = std::string{run_commands_function}.append(check_and_run);
        auto result = lock_.begin(operation::commit).run([&] { return run(script); });
        if (!result.is_nil() && result.size() != 2) throw error(errc::protocol, "expected a pair", effect::in_doubt);
        return result;
    }

private:
    [[nodiscard]] reply run(const std::string& script) const {
        auto result = lock_.redis.pipeline({arguments_.eval(script)}).front();
        if (!result.is_error()) return result;
        throw hiredis::to_error(result.text(), may_follow_execution(result.text()) ? effect::in_doubt : effect::none);
    }

    const holder_store& lock_;
    scripted_transaction arguments_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
