#pragma once

// The scripts of a semaphore. Time is the server's, in milliseconds.
//
//   holders  a sorted set of permits, scored by expiry time; a permit is "<token>|<number>|<label>"
//   limit    a number. set_limit() appends '*': then this number overrides the limits that clients declare.
//            Its key ends in :state. Version 0.1.0 keeps a hash there, so the two versions never hold permits together.
//   waiting  exists for 10 seconds after a waiter was refused
//   wake     a list; a waiter sleeps on it by BLPOP, and each element wakes one
//   numbers  a bitmap of the numbers in use; only if the permits are numbered
//   fence    as that of a mutex; only if the permits are numbered
//   queue    with fairness: a sorted set of the waiting tokens by arrival
//   seen     with fairness: a hash from each waiting token to the time of its last attempt
//
// With fairness each waiter has its own wake list, which is not in KEYS. Commands on that list fail while its hash slot migrates.
// The scripts ignore these errors with redis.pcall(): the waiter retries within its waiter lease anyway.
//
// If a client waits, a release pushes one wake-up per permit. See tests/models/m7_wait.pml.

#include <utility>

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

namespace scripts {

// KEYS holders, limit, waiting (if it waits)   ARGV the declared limit, ttl in ms, the permits
// Reply: OK. If busy: {free permits, for a waiter also the ms until the first lease ends}. If the limits differ: the recorded one
inline constexpr script acquire_permits{R"lua(
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local limit, recorded = tonumber(ARGV[1]), redis.pcall('GET', KEYS[2])
if recorded ~= ARGV[1] then
  if type(recorded) == 'string' then
    limit = tonumber(string.match(recorded, '^(%d+)%*$'))
    if not limit then return tonumber(recorded) end
    redis.call('PEXPIRE', KEYS[2], '86400000')
  else  -- no key, or GET failed. Replace a hash of version 0.1.0 only if there are no holders.
    if recorded and (not string.find(recorded.err, 'WRONGTYPE') or redis.call('EXISTS', KEYS[1]) == 1) then return recorded end
    redis.call('SET', KEYS[2], limit, 'PX', ARGV[2] + 900000)
  end
end

local used, count = redis.call('ZCARD', KEYS[1]), #ARGV - 2
if used + count > limit then used = used - redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', '(' .. now) end
if used + count > limit then
  if not KEYS[3] then return {limit - used} end
  redis.call('SET', KEYS[3], '1', 'PX', '10000')
  local first = redis.call('ZRANGE', KEYS[1], '0', '0', 'WITHSCORES')[2]
  return {limit - used, first and math.max(1, first - now) or 1000}
end

local expires_at = now + ARGV[2]
for i = 3, #ARGV do redis.call('ZADD', KEYS[1], expires_at, ARGV[i]) end
if used == 0 or redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return 'OK'
)lua"};

// Like acquire_permits, but each permit gets a unique number and each grant a fence. If `queue` and `seen` are given, waiters are
// served in the order of their arrival. A waiter that has not asked within its waiter lease is removed from the queue.
// KEYS holders, limit, waiting, numbers, fence, queue, seen
// ARGV the declared limit, ttl in ms, token, label, how many, '1' if it waits, waiter lease in ms, prefix of the wake lists
// Reply: {fence as a stream id, number...}, or a refusal as above. Behind another waiter, the ms are the rest of its waiter lease.
inline constexpr script acquire_numbered{R"lua(
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local limit, recorded = tonumber(ARGV[1]), redis.pcall('GET', KEYS[2])
if recorded ~= ARGV[1] then
  if type(recorded) == 'string' then
    limit = tonumber(string.match(recorded, '^(%d+)%*$'))
    if not limit then return tonumber(recorded) end
    redis.call('PEXPIRE', KEYS[2], '86400000')
  else  -- no key, or GET failed. Replace a hash of version 0.1.0 only if there are no holders.
    if recorded and (not string.find(recorded.err, 'WRONGTYPE') or redis.call('EXISTS', KEYS[1]) == 1) then return recorded end
    redis.call('SET', KEYS[2], limit, 'PX', ARGV[2] + 900000)
  end
end

local used, count = redis.call('ZCARD', KEYS[1]), tonumber(ARGV[5])
if used + count > limit then
  for _, permit in ipairs(redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', '(' .. now)) do
    redis.call('ZREM', KEYS[1], permit)
    local number = string.match(permit, '|(%d+)|')  -- nil for a holder without numbers
    if number then redis.call('SETBIT', KEYS[4], number, '0') end
    used = used - 1
  end
end

local token, queue, seen = ARGV[3], KEYS[6], KEYS[7]
local ahead, left = queue and redis.call('ZRANGE', queue, '0', '0')[1]
while ahead and ahead ~= token do
  left = (redis.call('HGET', seen, ahead) or 0) + ARGV[7] - now
  if left > 0 and left <= tonumber(ARGV[7]) then break end  -- more time left means that the clock was set back; a live waiter retries
  redis.call('ZREM', queue, ahead)
  redis.call('HDEL', seen, ahead)
  ahead = redis.call('ZRANGE', queue, '0', '0')[1]
end
if used + count > limit or (ahead and ahead ~= token) then
  if queue and count > limit then  -- the limit was lowered: nobody waits behind a request that cannot be met
    redis.call('ZREM', queue, token)
    redis.call('HDEL', seen, token)
  elseif queue and ARGV[6] == '1' then
    if not redis.call('ZSCORE', queue, token) then redis.call('ZADD', queue, redis.call('HINCRBY', seen, 'arrivals', '1'), token) end
    redis.call('HSET', seen, token, now)
    redis.call('PEXPIRE', queue, '900000')
    redis.call('PEXPIRE', seen, '900000')
  elseif ARGV[6] == '1' then
    redis.call('SET', KEYS[3], '1', 'PX', '10000')
  end
  if ahead and ahead ~= token then return {limit - used, left} end
  local first = redis.call('ZRANGE', KEYS[1], '0', '0', 'WITHSCORES')[2]
  return {limit - used, first and math.max(1, first - now) or 1000}
end
if ahead then
  redis.call('ZREM', queue, token)
  redis.call('HDEL', seen, token)
  ahead = used + count < limit and redis.call('ZRANGE', queue, '0', '0')[1]
  if ahead then
    redis.pcall('LPUSH', ARGV[8] .. ahead, '1')
    redis.pcall('PEXPIRE', ARGV[8] .. ahead, '2000')
  end
end

local id = redis.call('XADD', KEYS[5], 'MAXLEN', '0', '*', 'f', '1')
local milliseconds, sequence = string.match(id, '(%d+)-(%d+)')
if tonumber(sequence) >= 64 then  -- see acquire_mutex
  id = string.format('%.0f-0', milliseconds + 1)
  redis.call('XADD', KEYS[5], 'MAXLEN', '0', id, 'f', '1')
end
if used == 0 then redis.call('DEL', KEYS[4]) end  -- the holders may have expired with their key
local reply = {id}
for i = 1, count do
  local number = redis.call('BITPOS', KEYS[4], '0')
  redis.call('SETBIT', KEYS[4], number, '1')
  redis.call('ZADD', KEYS[1], now + ARGV[2], ARGV[3] .. '|' .. number .. '|' .. ARGV[4])
  reply[i + 1] = number
end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
redis.call('PEXPIRE', KEYS[4], redis.call('PTTL', KEYS[1]) + 900000)
redis.call('PEXPIRE', KEYS[5], '900000')
return reply
)lua"};

// KEYS holders, limit, numbers (if numbered)   ARGV ttl in ms, the permits   Reply: 1 done, 0 they are gone
inline constexpr script extend_permits{R"lua(
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
for i = 2, #ARGV do
  local expires_at = redis.call('ZSCORE', KEYS[1], ARGV[i])
  if not expires_at or tonumber(expires_at) < now then return 0 end
end
-- PEXPIRE first: when out of memory, Redis refuses a script whose first write is ZADD.
for i = 2, #KEYS do redis.call('PEXPIRE', KEYS[i], math.max(redis.call('PTTL', KEYS[i]), ARGV[1] + 900000)) end
for i = 2, #ARGV do redis.call('ZADD', KEYS[1], now + ARGV[1], ARGV[i]) end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[1]) then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
return 1
)lua"};

// Releases what a token holds, removes it from the queue, and wakes the first waiter.
// KEYS holders, numbers, queue, seen   ARGV token, prefix of the wake lists   Reply: 1 released, 0 it held nothing
inline constexpr script release_queued_permits{R"lua(
local released = 0
for _, permit in ipairs(redis.call('ZRANGE', KEYS[1], '0', '-1')) do
  if string.sub(permit, 1, 32) == ARGV[1] then
    released = redis.call('ZREM', KEYS[1], permit)
    local number = string.match(permit, '|(%d+)|')
    if number then redis.call('SETBIT', KEYS[2], number, '0') end
  end
end
redis.call('ZREM', KEYS[3], ARGV[1])
redis.call('HDEL', KEYS[4], ARGV[1])
redis.pcall('DEL', ARGV[2] .. ARGV[1])
local first = redis.call('ZRANGE', KEYS[3], '0', '0')[1]
if first and redis.pcall('LLEN', ARGV[2] .. first) == 0 then
  redis.pcall('LPUSH', ARGV[2] .. first, '1')
  redis.pcall('PEXPIRE', ARGV[2] .. first, '2000')
end
return released
)lua"};

// Also run by a waiter that gives up: it passes on a wake-up that it may have received.
// KEYS holders, waiting, wake, numbers (if numbered)   ARGV the permits, or a token to release all its permits
// Reply: 1 released, 0 they were gone
inline constexpr script release_permits{R"lua(
local permits = ARGV
if #ARGV == 1 and #ARGV[1] == 32 then
  permits = {}
  for _, permit in ipairs(redis.call('ZRANGE', KEYS[1], '0', '-1')) do
    if string.sub(permit, 1, 32) == ARGV[1] then permits[#permits + 1] = permit end
  end
  if #permits == 0 then permits = ARGV end  -- ZREM then removes nothing, but Redis still checks its ACL right
end
local released = 0
for i = 1, #permits do
  if redis.call('ZREM', KEYS[1], permits[i]) == 1 then
    released = released + 1
    local number = KEYS[4] and string.match(permits[i], '|(%d+)|')
    if number then redis.call('SETBIT', KEYS[4], number, '0') end
  end
end
if redis.call('EXISTS', KEYS[2]) == 1 and redis.call('LLEN', KEYS[3]) < 64 then  -- limits unused wake-ups
  for _ = 1, math.max(released, 1) do redis.call('LPUSH', KEYS[3], '1') end
  redis.call('PEXPIRE', KEYS[3], '2000')
end
return released > 0 and released == #permits and 1 or 0
)lua"};

}  // namespace scripts

struct permit_rules {
    std::int64_t limit;
    std::int64_t count = 1;  ///< How many permits one acquisition takes.
    milliseconds ttl;
    std::string label;
    bool is_numbered = false;                    ///< Each permit has a number, and each grant a fence.
    std::optional<milliseconds> waiter_lease{};  ///< Set for fairness, which needs numbered permits.
};

/// Permits: plain, numbered, or served in the order of arrival.
class permit_protocol final : public protocol {
public:
    permit_protocol(key name, permit_rules rules)
        : protocol(rules.waiter_lease ? kinds::fair_semaphore : kinds::semaphore, std::move(name)),
          rules_(std::move(rules)) {}

    request acquire(const token& owner, attempt how) const override {
        const bool waits = how != attempt::first;
        if (!rules_.is_numbered)
            return scripts::acquire_permits.call({main_key(), limit_, waits ? waiting_ : ""}, rules_.limit, rules_.ttl,
                                                 permits(owner, {}));
        std::vector<std::string> for_queue;
        if (is_fair()) for_queue = {std::to_string(rules_.waiter_lease->count()), wake_ + ":"};
        return scripts::acquire_numbered.call({main_key(), limit_, waiting_, numbers_, fence_, queue_, seen_},
                                              rules_.limit, rules_.ttl, owner, label_or_default(rules_.label),
                                              rules_.count, waits ? 1 : 0, for_queue);
    }

    acquire_result read(std::span<const reply> replies) const override {
        const auto& received = replies.front();
        if (!rules_.is_numbered && received.what() == reply_view::kind::text && received.text() == "OK") return grant{};
        if (received.what() == reply_view::kind::integer)
            throw error(errc::limit_differs,
                        "its limit is " + std::to_string(received.integer()) + ", not " + std::to_string(rules_.limit));
        if (received[0].what() == reply_view::kind::integer) {
            const auto free = received[0].integer();
            const auto time = received.size() > 1 ? milliseconds{received[1].integer()} : milliseconds::max();
            return refusal{.retry_after = time, .wake_another = free > 0 && !is_fair()};
        }
        if (!rules_.is_numbered) throw error(errc::protocol, "a number that was not asked for");
        grant mine{.fence = fence_of(received[0].text())};
        for (std::size_t i = 1; i < received.size(); ++i)
            mine.permits.push_back(received[i].integer());
        if (std::cmp_not_equal(mine.permits.size(), rules_.count))
            throw error(errc::protocol, "not as many permits as were asked for");
        return mine;
    }

    request release(const token& owner, const grant& held) const override {
        if (is_fair())
            return scripts::release_queued_permits.call({main_key(), numbers_, queue_, seen_}, owner, wake_ + ":");
        const bool are_numbers_unknown = rules_.is_numbered && held.permits.empty();
        return scripts::release_permits.call(
            {main_key(), waiting_, wake_, numbers_},
            are_numbers_unknown ? std::vector{std::string{owner.text()}} : permits(owner, held));
    }
    request extend(const token& owner, const grant& held, milliseconds ttl) const override {
        return scripts::extend_permits.call({main_key(), limit_, numbers_}, ttl, permits(owner, held));
    }

    /// Wakes some waiters, which may find room now. The others retry within seconds.
    request set_limit(std::int64_t limit) const {
        request steps{"SET", limit_, std::to_string(limit) + "*", "PX", 86'400'000};
        return steps.add("LPUSH", wake_, 1, 1, 1, 1).add("PEXPIRE", wake_, 2'000);
    }

    std::string wake_list(const token& owner, const refusal&) const override {
        return is_fair() ? (wake_ + ":").append(owner.text()) : wake_;
    }
    clock::duration longest_sleep(clock::duration waited) const noexcept override {
        return is_fair() ? *rules_.waiter_lease / 2 : protocol::longest_sleep(waited);
    }
    bool queues_on_server() const noexcept override { return is_fair(); }
    bool waits_for_blpop_reply() const noexcept override { return is_fair(); }
    const permit_rules& rules() const noexcept { return rules_; }

private:
    bool is_fair() const noexcept { return rules_.waiter_lease.has_value(); }

    /// The owner's members of the sorted set. Permits without a number get "-0", "-1", ... instead.
    std::vector<std::string> permits(const token& owner, const grant& held) const {
        std::vector<std::string> all;
        for (std::size_t i = 0; std::cmp_less(i, rules_.count); ++i) {
            const auto number = i < held.permits.size() ? std::to_string(held.permits[i]) : '-' + std::to_string(i);
            all.push_back(std::string{owner.text()} + "|" + number + "|" + label_or_default(rules_.label));
        }
        return all;
    }

    permit_rules rules_;
    std::string limit_ = key_for("state");
    std::string waiting_ = key_for("waiting");
    std::string wake_ = key_for("wake");
    std::string numbers_ = rules_.is_numbered ? key_for("numbers") : "";
    std::string fence_ = rules_.is_numbered ? key_for("fences") : "";
    std::string queue_ = is_fair() ? key_for("queue") : "";
    std::string seen_ = is_fair() ? key_for("seen") : "";
};

}  // namespace tranca::detail
