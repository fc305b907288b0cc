#pragma once

// The Lua scripts that are specific to fifo_lock and read_write_lock: first those of the queue, then those of a writer,
// and then those of a reader. A fifo_lock is a *writer*. locks/fifo_lock.hpp gives the steps of a wait.
//
// A *ticket* is the place of one wait in the queue. It is a random string that begins with "r" for a reader or "w" for
// a writer. The scripts use these keys, in which all times are milliseconds on the server's clock:
//
//   lock           The writer's owner token, or the word "readers" until the last lease of a reader ends.
//   fences         The stream that issues a writer's fencing token.
//   readers        A sorted set of the readers' owner tokens, scored by the end of their leases.
//   queue          A sorted set of tickets, scored by the start of their wait.
//   seen           A sorted set of the same tickets, scored by their last renewal.
//   queue:TICKET   A list on which the waiter blocks with BLPOP. Pushing to it wakes the waiter.
//
// The queue only decides who may claim a free lock, so it cannot affect mutual exclusion.
//
// A claim returns a string if it has granted the lock. Otherwise, it returns a pair: the number of tickets ahead, and 1
// if the waiter can be woken. Without a ticket, that pair is always {0, 0}. Both kinds of claim declare the same four
// keys, so that an ACL or a Cluster treats them alike. A release or extension returns an `ownership`.
//
// The scripts avoid options such as ZADD LT, so that the tests run on the Redis 6.0 of Ubuntu 22.04.

#include <string>
#include <string_view>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

// ---- The queue

/// A ticket expires unless its waiter renews it within this time. A dead waiter therefore stalls the lock only until
/// the next waiter drops its ticket, or until the keys of the queue expire if nobody else waits. All clients of a lock
/// must agree on this value, because each expires the tickets of the others.
inline constexpr milliseconds ticket_lifetime{1'500};

/// A waiter claims at least this often, because each claim renews its ticket. A ticket survives one missed renewal.
inline constexpr milliseconds ticket_renewal_interval = ticket_lifetime * 2 / 5;

/// Defines `ticket_lifetime` and wake() in Lua. If the first ticket is a writer's, wake() wakes that writer. Otherwise,
/// it wakes all readers ahead of the first writer. Scripts call it through pcall() and ignore a failure, because a
/// waiter that is not woken still claims at its next renewal.
[[nodiscard]] inline std::string wake_function() {
    return "local ticket_lifetime = " + std::to_string(ticket_lifetime.count()) + R"lua(
local function wake(queue)
  for rank = 0, math.huge do
    local ticket = redis.call('ZRANGE', queue, rank, rank)[1]
    if not ticket or (ticket:find('^w') and rank > 0) then return end
    redis.call('RPUSH', queue .. ':' .. ticket, '')
    redis.call('PEXPIRE', queue .. ':' .. ticket, ticket_lifetime)
    if ticket:find('^w') then return end
  end
end
)lua";
}

/// Defines the Lua functions for a claim with a ticket. That claim begins with join_queue(), which takes three steps:
///
/// 1. add_or_renew() scores the ticket by the start of its wait. The client says how long it has `waited`, so a ticket
///    that arrives late or has expired still gets its rightful place.
/// 2. drop_expired() removes the tickets of dead waiters from the front, and if there were any, wakes the new front.
///    The loop ends at the caller's fresh ticket at the latest. math.abs() covers a server clock that was set back.
/// 3. reset_wake_list() discards earlier wake-ups, which would end the next BLPOP at once. Its RPUSH tests whether the
///    server permits waking, because an ACL or a proxy may not. The waiter then has to poll.
[[nodiscard]] inline std::string ticket_functions() {
    return wake_function() + R"lua(
local function ticket_at(queue, rank)
  return redis.call('ZRANGE', queue, rank, rank)[1]
end

local function leave_queue(queue, seen, ticket)
  redis.call('ZREM', queue, ticket)
  redis.call('ZREM', seen, ticket)
end

local function add_or_renew(queue, seen, ticket, waited, now)
  redis.call('ZADD', seen, now, ticket)
  redis.call('PEXPIRE', seen, ticket_lifetime)
  local arrival = redis.call('ZSCORE', queue, ticket) or now
  redis.call('ZADD', queue, math.min(arrival, now - waited), ticket)
  redis.call('PEXPIRE', queue, ticket_lifetime)
end

local function drop_expired(queue, seen, now)
  local old_front = ticket_at(queue, 0)
  local front = old_front
  while math.abs(now - (redis.call('ZSCORE', seen, front) or 0)) > ticket_lifetime do
    leave_queue(queue, seen, front)
    front = ticket_at(queue, 0)
  end
  if front ~= old_front then pcall(wake, queue) end
end

local function reset_wake_list(queue, ticket)
  redis.call('RPUSH', queue .. ':' .. ticket, '')
  redis.call('DEL', queue .. ':' .. ticket)
end

local function join_queue(queue, seen, ticket, waited)
  local time = redis.call('TIME')
  local now = time[1] * 1000 + time[2] / 1000
  add_or_renew(queue, seen, ticket, waited, now)
  drop_expired(queue, seen, now)
  local can_be_woken = pcall(reset_wake_list, queue, ticket)
  return redis.call('ZRANK', queue, ticket), can_be_woken and 1 or 0
end
)lua";
}

/// Removes the ticket of a wait that has given up. If the ticket was first, it may have received the wake-up of a
/// release, so the script wakes the next waiter.
[[nodiscard]] inline std::string withdraw_ticket_script() {
    return wake_function() + R"lua(
local queue, seen, ticket = KEYS[1], KEYS[2], ARGV[1]
local rank = redis.call('ZRANK', queue, ticket)
redis.call('ZREM', queue, ticket)
redis.call('ZREM', seen, ticket)
if rank == 0 then pcall(wake, queue) end
)lua";
}

// ---- Writers
//
// set_with_fence() from protocol/fence.hpp takes the lock as a fenced_lock does, and returns the stream ID for a
// fencing token. A claim finds its own owner token in the lock if the application's client has sent it twice, and then
// succeeds.

/// Takes the lock if it is free and nobody waits. Redis hashes the text of every script that it receives, so this short
/// script keeps an uncontended lock cheap.
[[nodiscard]] inline std::string writer_claim_script() {
    return std::string{set_with_fence_function} + R"lua(
local lock, fences, queue = unpack(KEYS)
local owner, ttl = unpack(ARGV)
local holder = redis.call('GET', lock)
if holder ~= owner then
  local first_ticket = redis.call('ZRANGE', queue, 0, 0)[1]
  if holder or first_ticket then return {0, 0} end
end
return set_with_fence(lock, fences, owner, ttl)
)lua";
}

/// Adds or renews a ticket, and takes the lock if it is free and that ticket is the first.
[[nodiscard]] inline std::string writer_ticket_claim_script() {
    return ticket_functions().append(set_with_fence_function) + R"lua(
local lock, fences, queue, seen = unpack(KEYS)
local owner, ttl, ticket, waited = unpack(ARGV)
local holder = redis.call('GET', lock)
if holder ~= owner then
  local rank, can_be_woken = join_queue(queue, seen, ticket, waited)
  if holder or rank > 0 then return {rank, can_be_woken} end
  leave_queue(queue, seen, ticket)
end
return set_with_fence(lock, fences, owner, ttl)
)lua";
}

/// The check-and-delete of a px_lock, followed by waking the next waiter. An extension leaves the queue alone, so a
/// writer uses the check_and_expire of a px_lock.
[[nodiscard]] inline std::string writer_release_script() {
    return wake_function() + R"lua(
local lock, owner, queue_suffix = KEYS[1], ARGV[1], ARGV[2]
local holder = redis.call('GET', lock)
if holder and holder ~= owner then return -1 end
local deleted = redis.call('DEL', lock)
pcall(wake, lock .. queue_suffix)
return deleted
)lua";
}

// ---- Readers
//
// A lease counts only while `lock` contains "readers". If that key is deleted, all readers have lost the lock. A
// reader's claim that finds `lock` missing therefore clears `readers`. Otherwise, setting `lock` again would revive the
// old leases.

/// Defines set_lease() in Lua, which adds or extends a reader, and keeps both keys until the longest lease ends.
inline constexpr std::string_view reader_functions = R"lua(
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

local function keep_until(lock, readers, expiry)
  redis.call('PEXPIREAT', readers, expiry)
  redis.call('SET', lock, 'readers')
  redis.call('PEXPIREAT', lock, expiry)
end

local function set_lease(lock, readers, owner, ttl)
  local now = server_time()
  local expiry = redis.call('ZSCORE', readers, owner) or 0
  redis.call('ZADD', readers, math.max(expiry, now + ttl), owner)
  redis.call('ZREMRANGEBYSCORE', readers, '-inf', now)
  keep_until(lock, readers, redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES')[2])
end
)lua";

/// Admits a reader if no writer holds the lock and nobody waits.
[[nodiscard]] inline std::string reader_claim_script() {
    return std::string{reader_functions} + R"lua(
local lock, readers, queue = unpack(KEYS)
local owner, ttl = unpack(ARGV)
local holder = redis.call('GET', lock)
if not holder and redis.call('ZRANGE', readers, 0, 0)[1] then redis.call('DEL', readers) end
local first_ticket = redis.call('ZRANGE', queue, 0, 0)[1]
if (holder and holder ~= 'readers') or first_ticket then return {0, 0} end
set_lease(lock, readers, owner, ttl)
return owner
)lua";
}

/// Adds or renews a ticket, and admits the reader if no writer holds the lock or waits ahead of that ticket.
[[nodiscard]] inline std::string reader_ticket_claim_script() {
    return ticket_functions().append(reader_functions) + R"lua(
local lock, readers, queue, seen = unpack(KEYS)
local owner, ttl, ticket, waited = unpack(ARGV)
local holder = redis.call('GET', lock)
if not holder and redis.call('ZRANGE', readers, 0, 0)[1] then redis.call('DEL', readers) end
local rank, can_be_woken = join_queue(queue, seen, ticket, waited)
if holder and holder ~= 'readers' then return {rank, can_be_woken} end
for ahead = 0, rank - 1 do
  if ticket_at(queue, ahead):find('^w') then return {rank, can_be_woken} end
end
leave_queue(queue, seen, ticket)
set_lease(lock, readers, owner, ttl)
return owner
)lua";
}

/// Extends a reader's lease unless it has ended. Removing the expired readers comes first, because a server that is out
/// of memory accepts ZADD only after the script's first write.
[[nodiscard]] inline std::string reader_extension_script() {
    return std::string{reader_functions} + R"lua(
local lock, readers, owner, ttl = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
if redis.call('GET', lock) ~= 'readers' then return 0 end
redis.call('ZREMRANGEBYSCORE', readers, '-inf', server_time())
if not redis.call('ZSCORE', readers, owner) then return 0 end
set_lease(lock, readers, owner, ttl)
return 1
)lua";
}

/// Removes a reader. The last reader frees the lock and wakes the next waiter. During a slot migration, a script cannot
/// access a key that it has just emptied, so all reads come before the writes.
[[nodiscard]] inline std::string reader_release_script() {
    return wake_function().append(reader_functions) + R"lua(
local lock, readers, owner, queue_suffix = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
local holder = redis.call('GET', lock)
local expiry = redis.call('ZSCORE', readers, owner)
if holder and holder ~= 'readers' then return -1 end
if not holder or not expiry then return 0 end
local now = server_time()
local last, others_expiry = unpack(redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES'))
if last == owner then others_expiry = redis.call('ZRANGE', readers, -2, -2, 'WITHSCORES')[2] end
if others_expiry and tonumber(others_expiry) > now then
  redis.call('ZREM', readers, owner)
  keep_until(lock, readers, others_expiry)
else
  redis.call('DEL', lock, readers)
  pcall(wake, lock .. queue_suffix)
end
return tonumber(expiry) > now and 1 or 0
)lua";
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
