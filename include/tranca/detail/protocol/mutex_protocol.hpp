#pragma once

// The commands of a mutex. A multi_mutex uses them for each name, and a quorum_mutex on each master.
//
//   lock     a string with a ttl: "<token>-<label>". So it excludes other programs' SET NX PX locks.
//            During an unfinished hand-over it is "reserved".
//   fences   an empty stream. Its last id is the last fence: ids always grow, by the server's clock or by one.
//   queue, tickets   see queue_script.hpp

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::inline v1::detail {

inline constexpr std::string_view reserved_for_the_queue = "reserved";

namespace scripts {

// See mutex_protocol.ipp.
[[nodiscard]] const script& acquire_mutex();
[[nodiscard]] const script& release_mutex();
[[nodiscard]] const script& transfer_mutex();

// Renews many locks at once, since a script costs as much as ten plain commands.
// KEYS locks   ARGV ttl, the expected values as lines
// Reply: 1 if all are renewed. Otherwise for each: 1 done, 0 there is no lock, -1 it is another owner's
inline constexpr script extend_mutex{R"lua(
local call, keys, ttl = redis.call, KEYS, ARGV[1]
local results = call('MGET', unpack(keys))
local _, lines = pcall(table.concat, results, '\n')  -- fails if a lock is missing
local are_all_expected, next_expected = lines == ARGV[2], string.gmatch(ARGV[2], '[^\n]+')
local has_gt = redis.REDIS_VERSION_NUM ~= nil  -- Redis 7 added this field, and PEXPIRE GT, which never shortens a ttl
for i = 1, #keys do
  if not are_all_expected and results[i] ~= next_expected() then results[i] = results[i] and -1 or 0
  elseif has_gt and call('PEXPIRE', keys[i], ttl, 'GT') == 1 then results[i] = 1
  else  -- write even if the ttl stays: WAIT counts only writes
    local time_left = call('PTTL', keys[i])
    results[i] = call('PEXPIRE', keys[i], time_left > tonumber(ttl) and time_left or ttl)
  end
end
return are_all_expected and 1 or results
)lua"};

}  // namespace scripts

class mutex_protocol final : public protocol {
public:
    /// `fence_life`: how long the server keeps the last fence. Zero: no fences are wanted.
    mutex_protocol(key name, milliseconds ttl, std::string label, milliseconds fence_life)
        : protocol(kind::mutex, std::move(name)), ttl_(ttl), fence_life_(fence_life), label_(std::move(label)) {}

    request acquire(const token& owner, const std::optional<ticket>& waiting) const override;
    request acquire_plainly(const token& owner) const override;
    acquire_result read(std::span<const reply> replies) const override;
    std::optional<grant> read_notice(std::string_view fence) const override;

    request release(const token& owner) const override;
    request extend(const token& owner, milliseconds ttl) const override;
    request transfer(transfer_kind purpose, const token& owner, const token& successor,
                     milliseconds ttl) const override;
    request probe(const token& nobody) const override;

    /// What the key contains while `owner` holds it.
    [[nodiscard]] std::string value_for(const token& owner) const;

private:
    [[nodiscard]] bool has_fences() const noexcept { return fence_life_ > milliseconds::zero(); }
    [[nodiscard]] request call_script(const script& which, const auto&... arguments) const;

    milliseconds ttl_;
    milliseconds fence_life_;
    std::string label_;
};

}  // namespace tranca::inline v1::detail
