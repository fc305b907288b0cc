#pragma once

// The scripts of a readers/writer lock. Time is the server's, in milliseconds.
//
//   holders  a sorted set, scored by expiry time: "<token>|r|<label>" for a reader, "<token>|w|<label>" for the writer
//   writers  a sorted set of reservations, scored by expiry time: "<token>" for a waiting writer, "u<token>" for a waiting upgrade
//   readers  exists for 10 seconds after a waiting reader was refused
//   fence    the last writer's fencing number; the readers after it share the next one
//   wake     three lists for BLPOP: one for writers, one for readers, one for the reader that waits to upgrade
//
// A reservation keeps new readers out. It lasts for 5 seconds, and a waiter renews it by asking again at least every 3 seconds.
// A reservation that ends more than 5 seconds from now is ignored: the clock was set back. A live waiter renews it.

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

namespace scripts {

// KEYS holders, writers, readers, fence, wake of readers
// ARGV token, label, ttl in ms, mode ('r' or 'w'), waits ('0' single attempt, '1' waiter, '2' waiter that has slept)
// Reply: its fence as text, or how many ms are left until the first blocking lease ends
inline constexpr script acquire_shared{R"lua(
local holders, writers, readers, fence, wake_readers = unpack(KEYS)
local token, label, ttl, mode, waits = unpack(ARGV)
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local first = redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES')
if first[2] and tonumber(first[2]) < now then
  redis.call('ZREMRANGEBYSCORE', holders, '-inf', '(' .. now)
  first = redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES')
end

local busy_for
if first[1] and (mode == 'w' or string.sub(first[1], 34, 34) == 'w') then busy_for = math.max(1, first[2] - now)
elseif mode == 'r' and redis.call('EXISTS', writers) == 1 and redis.call('ZCOUNT', writers, now, now + 5000) > 0 then busy_for = 1000 end
if busy_for then
  if waits ~= '0' and mode == 'w' then
    redis.call('ZADD', writers, now + 5000, token)
    redis.call('PEXPIRE', writers, '5000')
  elseif waits ~= '0' then redis.call('SET', readers, '1', 'PX', '10000') end
  return busy_for
end

local last = redis.call('GET', fence)
if mode == 'w' or not last then
  last = string.format('%.0f', math.max((last or 0) + 2, (now - 1325376000000) * 4096))  -- ms since 2012, as for a mutex
  redis.call('SET', fence, last, 'PX', ttl + 900000)
elseif redis.call('PTTL', fence) < tonumber(ttl) then redis.call('PEXPIRE', fence, ttl + 900000) end
redis.call('ZADD', holders, now + ttl, token .. '|' .. mode .. '|' .. label)
if not first[1] or redis.call('PTTL', holders) < tonumber(ttl) then redis.call('PEXPIRE', holders, ttl) end
if mode == 'w' then
  if waits ~= '0' then redis.call('ZREM', writers, token) end
  return last
end
-- A release wakes one reader, and each one that was woken wakes two more.
if waits == '2' and redis.call('LLEN', wake_readers) == 0 then
  redis.call('LPUSH', wake_readers, '1', '1')
  redis.call('PEXPIRE', wake_readers, '2000')
end
return string.format('%.0f', last + 1)
)lua"};

// KEYS holders, fence   ARGV ttl in ms, "<token>|r|<label>", "<token>|w|<label>"   Reply: 1 done, 0 it holds nothing
inline constexpr script extend_shared{R"lua(
local holders, fence = unpack(KEYS)
local ttl = tonumber(ARGV[1])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for i = 2, 3 do
  if (tonumber(redis.call('ZSCORE', holders, ARGV[i])) or 0) >= now then
    redis.call('PEXPIRE', fence, math.max(redis.call('PTTL', fence), ttl + 900000))  -- before ZADD, which Redis refuses as a first write when out of memory
    redis.call('ZADD', holders, now + ttl, ARGV[i])
    if redis.call('PTTL', holders) < ttl then redis.call('PEXPIRE', holders, ttl) end
    return 1
  end
end
return 0
)lua"};

// Also run by a waiter that gives up: it withdraws its reservation, and passes on a wake-up that it may have received.
// KEYS holders, writers, readers, wake of writers, of readers, of the upgrade
// ARGV token, "<token>|r|<label>", "<token>|w|<label>"   Reply: 1 released, 0 it held nothing
inline constexpr script release_shared{R"lua(
local holders, writers, readers, wake_writers, wake_readers, wake_upgrade = unpack(KEYS)
local released = redis.call('ZREM', holders, ARGV[2], ARGV[3])
if redis.call('EXISTS', writers, readers) == 0 then return released end  -- nobody waits

redis.call('ZREM', writers, ARGV[1], 'u' .. ARGV[1])
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local live_holders = redis.call('ZCOUNT', holders, now, '+inf')  -- without expired leases
local list
if redis.call('ZCOUNT', writers, now, now + 5000) == 0 then list = wake_readers
elseif live_holders == 0 then list = wake_writers
elseif live_holders == 1 then list = wake_upgrade end
if list and redis.call('LLEN', list) == 0 then
  redis.call('LPUSH', list, '1')
  redis.call('PEXPIRE', list, '2000')
end
return released
)lua"};

// Makes the only reader the writer.
// KEYS holders, writers, fence   ARGV token, label, '1' to wait
// Reply: the fence as text. If other readers hold the lock: the ms until the first of their leases ends.
//        0: another reader waits to upgrade. -1: the token holds nothing.
inline constexpr script upgrade_shared{R"lua(
local holders, writers, fence = unpack(KEYS)
local token, label, waits = unpack(ARGV)
local reader, writer = token .. '|r|' .. label, token .. '|w|' .. label
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', holders, '-inf', '(' .. now)
if redis.call('ZSCORE', holders, writer) then return redis.call('GET', fence) end
local ends = redis.call('ZSCORE', holders, reader)
if not ends then return -1 end
for _, reservation in ipairs(redis.call('ZRANGEBYSCORE', writers, now, now + 5000)) do
  if string.sub(reservation, 1, 1) == 'u' and reservation ~= 'u' .. token then return 0 end
end
local first_two = redis.call('ZRANGE', holders, '0', '1', 'WITHSCORES')
if #first_two > 2 then  -- there are other readers
  if waits == '1' then
    redis.call('ZADD', writers, now + 5000, 'u' .. token)
    redis.call('PEXPIRE', writers, '5000')
  end
  return math.max(1, (first_two[1] == reader and first_two[4] or first_two[2]) - now)
end
redis.call('ZADD', holders, ends, writer)
redis.call('ZREM', holders, reader)
redis.call('ZREM', writers, 'u' .. token)
local last = math.max((tonumber(redis.call('GET', fence)) or 0) + 2, (now - 1325376000000) * 4096)
redis.call('SET', fence, string.format('%.0f', last), 'PX', ends - now + 900000)
return string.format('%.0f', last)
)lua"};

// Makes the writer a reader. Also undoes an upgrade, or withdraws the reservation of a reader that gives up its upgrade.
// KEYS holders, writers, readers, fence, wake of readers   ARGV token, label   Reply: its fence as text, or -1: it holds nothing
inline constexpr script downgrade_shared{R"lua(
local holders, writers, readers, fence, wake_readers = unpack(KEYS)
local token, label = unpack(ARGV)
local reader, writer = token .. '|r|' .. label, token .. '|w|' .. label
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', holders, '-inf', '(' .. now)
redis.call('ZREM', writers, 'u' .. token)
local ends = redis.call('ZSCORE', holders, writer)
if ends then
  redis.call('ZADD', holders, ends, reader)
  redis.call('ZREM', holders, writer)
elseif not redis.call('ZSCORE', holders, reader) then return -1 end
local readers_may_enter = redis.call('ZCOUNT', writers, now, now + 5000) == 0
if readers_may_enter and redis.call('EXISTS', readers) == 1 and redis.call('LLEN', wake_readers) == 0 then
  redis.call('LPUSH', wake_readers, '1')
  redis.call('PEXPIRE', wake_readers, '2000')
end
return string.format('%.0f', (redis.call('GET', fence) or (now - 1325376000000) * 4096) + 1)
)lua"};

}  // namespace scripts

/// The fence in the reply to an acquire, an upgrade or a downgrade. Empty: refused; the reply is a number that says why.
[[nodiscard]] inline std::optional<std::uint64_t> fence_in(const reply_view& received) {
    if (received.what() == reply_view::kind::integer) return std::nullopt;
    const auto fence = whole_number<std::uint64_t>(received.text());
    if (fence.value_or(0) == 0) throw error(errc::protocol, "a fence that is no number");
    return fence;
}

/// The commands of a writer, a reader, or an upgrade. An upgrade uses the token of the reader's lease.
/// An upgrade that cannot succeed ends with a grant without a fence.
class shared_protocol final : public protocol {
public:
    enum class roles { writer, reader, upgrade };

    shared_protocol(key name, milliseconds ttl, std::string label, roles role)
        : protocol(kinds::shared, std::move(name)), ttl_(ttl), label_(std::move(label)), role_(role) {}

    request acquire(const token& owner, attempt how) const override {
        const int waits = how == attempt::first ? 0 : how == attempt::waiting ? 1 : 2;
        if (role_ == roles::upgrade)
            return scripts::upgrade_shared.call({main_key(), writers_, fence_}, owner, label_or_default(label_),
                                                waits == 0 ? 0 : 1);
        return scripts::acquire_shared.call({main_key(), writers_, readers_, fence_, wake_readers_}, owner,
                                            label_or_default(label_), ttl_, role_ == roles::writer ? "w" : "r", waits);
    }

    acquire_result read(std::span<const reply> replies) const override {
        const auto& received = replies.front();
        if (const auto fence = fence_in(received)) return grant{.fence = *fence};
        if (role_ == roles::upgrade && received.integer() <= 0) return grant{.is_lease_gone = received.integer() < 0};
        return refusal{.retry_after = milliseconds{received.integer()}};
    }

    /// The release of an upgrade makes the writer a reader again.
    request release(const token& owner, const grant&) const override {
        if (role_ == roles::upgrade)
            return scripts::downgrade_shared.call({main_key(), writers_, readers_, fence_, wake_readers_}, owner,
                                                  label_or_default(label_));
        return scripts::release_shared.call(
            {main_key(), writers_, readers_, wake_writers_, wake_readers_, wake_upgrade_}, owner, member(owner, "|r|"),
            member(owner, "|w|"));
    }
    request extend(const token& owner, const grant&, milliseconds ttl) const override {
        return scripts::extend_shared.call({main_key(), fence_}, ttl, member(owner, "|r|"), member(owner, "|w|"));
    }
    std::string wake_list(const token&, const refusal&) const override {
        return role_ == roles::writer ? wake_writers_ : role_ == roles::reader ? wake_readers_ : wake_upgrade_;
    }
    bool is_idempotent() const noexcept override { return role_ == roles::upgrade; }
    bool queues_on_server() const noexcept override { return role_ != roles::reader; }

private:
    /// A holder's member of the sorted set.
    std::string member(const token& owner, const char* side) const {
        return std::string{owner.text()} + side + label_or_default(label_);
    }

    milliseconds ttl_;
    std::string label_;
    roles role_;
    std::string writers_ = key_for("writers");
    std::string readers_ = key_for("readers");
    std::string fence_ = key_for("fence");
    std::string wake_writers_ = key_for("wake-writers");
    std::string wake_readers_ = key_for("wake-readers");
    std::string wake_upgrade_ = key_for("wake-upgrade");
};

}  // namespace tranca::detail
