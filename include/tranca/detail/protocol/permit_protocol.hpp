#pragma once

// The commands of a semaphore and of a shared_mutex. Times are the server's, in milliseconds.
//
//   holders  a sorted set with one member for each permit, scored by its expiry. So its size is the sum of the weights.
//            An owner is "<token>|<role>|<label>", which is also the member for its first permit. Its other members
//            are "<token>#2" and so on. The role is a semaphore's weight, 'r' for a reader, 'w' for the writer, or 'u'
//            in the ticket of an upgrade.
//   state    a hash. `limit`: the recorded limit, with a '*' if it overrides those that clients declare.
//            `fence`: the last fence of a writer or a numbered grant. The readers after a writer share the next number.
//   numbers, numbers-in-use   for numbered permits: a hash from each owner to its numbers, and a bitmap of all of them
//   permit-queue, permit-tickets   see queue_script.hpp

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

namespace scripts {

/// Acquires, releases, upgrades and downgrades; see permit_protocol.ipp.
[[nodiscard]] const script& permits();

// KEYS holders, and the keys that must outlive them
// ARGV ttl, life of those keys, the token that the members get, the members   Reply: 1 done, 0 they are gone
inline constexpr script extend_permits{R"lua(
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local members = {}
for i = 4, #ARGV do
  if (tonumber(redis.call('ZSCORE', KEYS[1], ARGV[i])) or 0) >= now then members[#members + 1] = ARGV[i] end
end
if #members == 0 then return 0 end
local key_life = math.max(redis.call('PTTL', KEYS[1]), ARGV[1])
redis.call('PEXPIRE', KEYS[1], string.format('%.0f', key_life))  -- lets a server without memory accept ZADD
for _, member in ipairs(members) do
  local new_member = ARGV[3] .. string.sub(member, 33)
  redis.call('ZADD', KEYS[1], now + ARGV[1], new_member)
  if new_member ~= member then redis.call('ZREM', KEYS[1], member) end
end
for i = 2, #KEYS do
  if redis.call('PTTL', KEYS[i]) < tonumber(ARGV[2]) then redis.call('PEXPIRE', KEYS[i], ARGV[2]) end
end
return 1
)lua"};

}  // namespace scripts

enum class permit_role { weighted, reader, writer, upgrade };

struct permit_rules {
    permit_role role = permit_role::weighted;
    std::int64_t limit = 0;    ///< Of a semaphore.
    std::int64_t weight = 1;   ///< How many permits of a semaphore one acquisition takes.
    bool is_numbered = false;  ///< Each permit has a number, and each grant a fence.
    milliseconds ttl{0};
    milliseconds fence_life{0};  ///< How long the state outlives the last lease.
    std::string label{};
};

/// An upgrade uses the token of the reader's lease, and its release() is a downgrade.
/// If the reader's lease is gone, read() throws errc::lease_lost. If another upgrade waits, the grant has no fence.
class permit_protocol final : public protocol {
public:
    permit_protocol(key name, permit_rules rules);

    request acquire(const token& owner, const std::optional<ticket>& waiting) const override;
    acquire_result read(std::span<const reply> replies) const override;
    std::optional<grant> read_notice(std::string_view fence) const override;

    request release(const token& owner) const override;
    request extend(const token& owner, milliseconds ttl) const override;
    request expire(const token& owner, milliseconds ttl) const override;

    /// Also admits the waiters that fit under the new limit. The reply is 1.
    [[nodiscard]] request set_limit(std::int64_t limit) const;

    [[nodiscard]] const permit_rules& rules() const noexcept { return rules_; }

private:
    [[nodiscard]] bool is_semaphore() const noexcept { return rules_.role == permit_role::weighted; }
    [[nodiscard]] std::string owner_text(const token& owner, permit_role role) const;
    [[nodiscard]] std::vector<std::string> members_of(const token& owner) const;
    [[nodiscard]] std::string numbers_key(std::string_view role) const;
    [[nodiscard]] request call_script(const auto&... arguments) const;
    [[nodiscard]] request set_expiry(const token& new_owner, milliseconds ttl,
                                     const std::vector<std::string>& members) const;
    [[nodiscard]] grant read_grant(std::string_view text) const;

    permit_rules rules_;
};

/// Reads the reply to a downgrade: the reader's fence. Empty: the lease is gone. Throws errc::protocol.
[[nodiscard]] std::optional<std::uint64_t> read_downgrade(const reply_view& received);

}  // namespace tranca::detail
