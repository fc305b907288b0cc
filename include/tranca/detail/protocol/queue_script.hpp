#pragma once

// The queue of waiters: the Lua functions that all scripts with waiters share. It is their KEYS[2] and KEYS[3].
//
//   queue    a sorted set of the waiting owners. A new one gets the last score + 1, an upgrade the first - 1.
//   tickets  a hash from each waiting owner to "<expiry> <stamp> <life of the fence key> <channel>"
//
// Times are the server's, in milliseconds. Both keys expire 10 s after the last waiter has asked. If either is lost,
// the next request of each waiter restores its ticket.
//
// A script removes or serves about 100 tickets at most. If that leaves a hand-over unfinished, its reply says so.
// The next request of any kind continues the hand-over, and nobody overtakes the queue meanwhile.
//
// While a hash slot moves, a Cluster aborts a script that uses a key which it has just deleted or emptied.
// So the scripts write a holder's new entry before they remove the old one.

#include <string>

#include <tranca/detail/protocol/script.hpp>

namespace tranca::detail {

// A ticket is a table {owner, expiry, stamp, fence_life, channel}. `caller` is that of the acquire that runs, or nil.
inline constexpr std::string_view queue_functions = R"lua(
local queue, tickets = KEYS[2], KEYS[3]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local steps_left, is_unfinished, is_queue_empty = 100, false, false

local function is_expired(expiry)
  local time_left = expiry - now
  return time_left <= 0 or time_left > 15000  -- the second: the clock was set back by seconds
end

-- An error, as for an account without this right, counts as subscribed.
local function is_subscribed(channel) return redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 end

-- A Cluster delivers a notice to every node, but a node counts only its own subscribers.
local function may_be_listening(channel)
  if channel == '' or is_subscribed(channel) then return true end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end

local function remove_ticket(ticket)
  redis.call('HDEL', tickets, ticket.owner)
  redis.call('ZREM', queue, ticket.owner)
  steps_left, is_queue_empty = steps_left - 1, ticket.is_last
end

-- Removes dead tickets from the front. nil: the queue is empty, or is_unfinished.
local function first_live_ticket(caller)
  while not is_queue_empty do
    local front = redis.call('ZRANGE', queue, '0', '1')
    if not front[1] then return end
    local owner, is_last = front[1], not front[2]
    if caller and caller.owner == owner then  -- it is alive, and gets its result in the reply
      return {owner = owner, is_last = is_last, expiry = caller.expiry, fence_life = caller.fence_life, channel = ''}
    end
    local text = redis.call('HGET', tickets, owner) or '0 0 0 '
    local expiry, stamp, fence_life, channel = string.match(text, '(%d+) (%d+) (%d+) (.*)')
    local ticket = {owner = owner, is_last = is_last, expiry = expiry, stamp = stamp, fence_life = fence_life,
                    channel = channel}
    if not is_expired(expiry) and may_be_listening(channel) then return ticket end
    is_unfinished = steps_left <= 0
    if is_unfinished then return end
    remove_ticket(ticket)
  end
end

-- The grant stands, whatever PUBLISH replies. A notice with the stamp '0' only makes the waiter ask.
local function notify(ticket, stamp, fence)
  if ticket.channel == '' then return end
  redis.pcall('PUBLISH', ticket.channel, string.sub(ticket.owner, 1, 32) .. ' ' .. stamp .. ' ' .. fence)
end
)lua";

// For the scripts that acquire. They need the functions above.
inline constexpr std::string_view refusal_functions = R"lua(
-- A waiter may only be late, or reconnecting. So its ticket is abandoned 9 s after its expiry, or if it has no
-- subscriber and less than 5 s left.
local function is_abandoned(text)
  local expiry, channel = string.match(text, '(%d+) %d+ %d+ (.*)')
  if is_expired(expiry) and math.abs(now - expiry) > 9000 then return true end
  return expiry - now < 5000 and not may_be_listening(channel)
end

-- Finds dead tickets behind live ones, by small samples. True: there may be more.
local function remove_abandoned_tickets()
  while steps_left > 0 do
    local sample, steps_before = redis.call('HRANDFIELD', tickets, '3', 'WITHVALUES'), steps_left
    for i = 1, #sample, 2 do
      if is_abandoned(sample[i + 1]) then remove_ticket({owner = sample[i]}) end
    end
    if steps_left == steps_before then return false end
  end
  return true
end

-- Writes the caller's ticket, if it waits. `time_left`: until what blocks it may end.
-- `option`: 'first' for the front of the queue, or 'poll' if the holder will send no notice.
-- Returns {time_left}. For a waiter: {time_left, 1 if its subscription is seen, its position or -1 if it is notified}.
local function refuse(caller, time_left, option)
  if is_unfinished then time_left = 'unfinished' end
  if not caller.stamp then return {time_left} end
  local is_seen = caller.channel ~= '' and is_subscribed(caller.channel)
  local is_notified = is_seen and option ~= 'poll'
  local expiry = now + math.min(caller.expiry - now, is_notified and 10000 or 1000)
  local channel = is_notified and caller.channel or ''
  local text = string.format('%.0f %s %s %s', expiry, caller.stamp, caller.fence_life, channel)
  local edge = option == 'first' and '0' or '-1'
  local score = (redis.call('ZRANGE', queue, edge, edge, 'WITHSCORES')[2] or 0) + (option == 'first' and -1 or 1)
  local is_new = redis.call('ZADD', queue, 'NX', string.format('%.0f', score), caller.owner) == 1
  redis.call('PEXPIRE', queue, '10000')
  redis.call('HSET', tickets, caller.owner, text)
  redis.call('PEXPIRE', tickets, '10000')
  local takes_sample = not is_unfinished and (not is_new or score % 64 == 0)  -- and every 64th new waiter
  if takes_sample and remove_abandoned_tickets() then time_left = 0 end
  return {time_left, is_seen and 1 or 0, is_notified and -1 or redis.call('ZRANK', queue, caller.owner)}
end
)lua";

/// A script that is made of several texts, since scripts cannot share functions.
class composed_script {
public:
    composed_script(std::initializer_list<std::string_view> parts) : text_(joined(parts)) {}
    composed_script(const composed_script&) = delete;

    [[nodiscard]] const script& get() const noexcept { return script_; }

private:
    static std::string joined(std::initializer_list<std::string_view> parts) {
        std::string text;
        for (const auto part : parts)
            text += part;
        return text;
    }

    std::string text_;
    script script_{text_};
};

}  // namespace tranca::detail
