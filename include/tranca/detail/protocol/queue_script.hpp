#pragma once

// The queue of waiters: the Lua functions that the mutex script and the permits script share.
//
//   queue    a list of the waiting owners, in the order of their arrival
//   tickets  a hash from each waiting owner to "<expiry> <stamp> <life of the fence key> <channel>"
//
// Times are the server's, in milliseconds. Both keys expire 10 s after the last waiter has asked. If either is lost,
// the next request of each waiter restores its ticket.
//
// While a hash slot moves, a Cluster aborts a script that uses a key which it has just deleted or emptied.
// So the scripts write a holder's new entry before they remove the old one.

#include <string>

#include <tranca/detail/protocol/script.hpp>

namespace tranca::detail {

// Uses these variables of the script around it: queue, tickets, now, operation, owner, ttl, fence_life, stamp,
// channel, and `waiter`, which is the first owner in the queue or false.
inline constexpr std::string_view queue_functions = R"lua(
-- An error, as for an account without this right, counts as subscribed.
local function is_subscribed(name) return redis.pcall('PUBSUB', 'NUMSUB', name)[2] ~= 0 end

local function remove_first_waiter()
  redis.call('HDEL', tickets, waiter)
  waiter = redis.call('LINDEX', queue, '1')
  redis.call('LPOP', queue)
end

-- Removes dead waiters from the front. Returns the ticket of `waiter`, or nil if the queue is empty.
local function first_live_ticket()
  while waiter do
    if waiter ~= owner then
      local text = redis.call('HGET', tickets, waiter) or '0 0 0 '
      local expiry, its_stamp, its_fence_life, its_channel = string.match(text, '(%d+) (%d+) (%d+) (.*)')
      local time_left = expiry - now  -- more than 10 s: the clock was set back
      if time_left > 0 and time_left <= 10000 and (its_channel == '' or is_subscribed(its_channel)) then
        return {expiry = expiry, stamp = its_stamp, fence_life = its_fence_life, channel = its_channel}
      end
    elseif operation == 'acquire' then  -- the caller is alive, and gets its result in the reply
      return {expiry = string.format('%.0f', now + ttl), channel = ''}
    end
    remove_first_waiter()
  end
end

-- The grant stands, whatever PUBLISH replies.
local function notify(ticket, fence)
  redis.pcall('PUBLISH', ticket.channel, string.sub(waiter, 1, 32) .. ' ' .. ticket.stamp .. ' ' .. fence)
end

-- Writes the caller's ticket, if it waits. `push`: RPUSH, or LPUSH for the front of the queue.
-- Returns {time_left}. For a waiter: {time_left, 1 if its subscription is seen, its position or -1 if it is notified}.
local function refuse(time_left, push, holder_notifies)
  if not stamp then return {time_left} end
  local is_seen = channel ~= '' and is_subscribed(channel)
  local is_notified = is_seen and holder_notifies
  local expiry = now + math.min(ttl, is_notified and 10000 or 1000)
  local text = string.format('%.0f %s %s %s', expiry, stamp, fence_life, is_notified and channel or '')
  local has_queue = redis.call('PEXPIRE', queue, '10000') == 1
  if not has_queue then redis.call('DEL', tickets) end
  local is_new = redis.call('HSET', tickets, owner, text) == 1
  redis.call('PEXPIRE', tickets, '10000')
  if is_new then redis.call(push, queue, owner) end
  if not has_queue then redis.call('PEXPIRE', queue, '10000') end
  local position = is_notified and -1 or redis.call('LPOS', queue, owner, 'MAXLEN', '64') or 64
  return {time_left, is_seen and 1 or 0, position}
end
)lua";

/// A script of three parts. An uncontended call ends in `head`, before the cost of defining the other functions.
class script_with_queue {
public:
    script_with_queue(std::string_view head, std::string_view tail)
        : text_(std::string{head}.append(queue_functions).append(tail)) {}
    script_with_queue(const script_with_queue&) = delete;

    [[nodiscard]] const script& get() const noexcept { return script_; }

private:
    std::string text_;
    script script_{text_};
};

}  // namespace tranca::detail
