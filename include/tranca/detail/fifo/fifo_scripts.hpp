#pragma once

// The Lua functions for the queue of a fifo_lock. The queue only decides who may claim a free lock, so it cannot affect
// mutual exclusion.
//
// A *ticket* is the place of one wait in that queue, and begins with "r" for a reader or "w" for a writer. One sorted
// set scores the tickets by the start of their wait, and a second one by their last claim. A ticket expires 1.5 s after
// that claim, so those of dead processes expire together.
//
// These scripts and the readers' avoid options such as ZADD LT, so that the tests run on the Redis 6.0 of Ubuntu 22.04.

#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Wakes the first ticket if it is a writer's, and otherwise all readers before the first writer. That is only a hint,
/// so scripts call it through pcall().
inline constexpr std::string_view wake_function = R"lua(
local function wake(queue)
  for rank = 0, math.huge do
    local ticket = redis.call('ZRANGE', queue, rank, rank)[1]
    if not ticket or (ticket:find('^w') and rank > 0) then return end
    redis.call('RPUSH', queue .. ':' .. ticket, '')
    redis.call('PEXPIRE', queue .. ':' .. ticket, 1500)
    if ticket:find('^w') then return end
  end
end
)lua";

/// Defines must_wait(), which returns nil if the caller may claim the lock, and otherwise the script's reply. That has
/// the ticket's rank, and whether the server allows waking it.
///
/// The client says how long it has waited, so a ticket that comes late or has expired still gets its rightful place.
inline constexpr std::string_view queue_with_ticket = R"lua(
local queue, seen, ticket, waited = KEYS[3], KEYS[4], ARGV[3], ARGV[4]

local function ticket_at(rank)
  return redis.call('ZRANGE', queue, rank, rank)[1]
end

local function remove(each)
  redis.call('ZREM', queue, each)
  redis.call('ZREM', seen, each)
end

local function take_ticket(now)
  redis.call('ZADD', seen, now, ticket)
  redis.call('PEXPIRE', seen, 1500)
  local arrival = redis.call('ZSCORE', queue, ticket) or now
  redis.call('ZADD', queue, math.min(arrival, now - waited), ticket)
  redis.call('PEXPIRE', queue, 1500)
end

local function drop_expired(now)
  local first = ticket_at(0)
  local front = first
  while math.abs(now - (redis.call('ZSCORE', seen, front) or 0)) > 1500 do
    remove(front)
    front = ticket_at(0)
  end
  if front ~= first then pcall(wake, queue) end
end

local function has_turn(rank)
  for ahead = 0, rank - 1 do
    if ticket:find('^w') or ticket_at(ahead):find('^w') then return false end
  end
  return true
end

local function test_and_clear_wake_up()
  redis.call('RPUSH', queue .. ':' .. ticket, '')
  redis.call('DEL', queue .. ':' .. ticket)
end

local function must_wait(is_free)
  local time = redis.call('TIME')
  local now = time[1] * 1000 + time[2] / 1000
  take_ticket(now)
  drop_expired(now)
  local can_be_woken = pcall(test_and_clear_wake_up)
  local rank = redis.call('ZRANK', queue, ticket)
  if not is_free or not has_turn(rank) then return {rank, can_be_woken and 1 or 0} end
  remove(ticket)
end
)lua";

/// Defines must_wait() for a claim without a ticket, which never passes a queue. Redis hashes the text of every script,
/// so this keeps an uncontended lock cheap.
inline constexpr std::string_view queue_without_ticket = R"lua(
local function must_wait(is_free)
  local first_ticket = redis.call('ZRANGE', KEYS[3], 0, 0)[1]
  if not is_free or first_ticket then return {0, 0} end
end
)lua";

/// Removes the ticket of a wait that has given up.
inline constexpr std::string_view withdraw_ticket = R"lua(
local queue, seen, ticket = KEYS[1], KEYS[2], ARGV[1]
local rank = redis.call('ZRANK', queue, ticket)
redis.call('ZREM', queue, ticket)
redis.call('ZREM', seen, ticket)
if rank == 0 then pcall(wake, queue) end
)lua";

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
