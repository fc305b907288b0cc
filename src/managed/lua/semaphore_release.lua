-- Releases permits or withdraws the owner's ticket, and then serves the waiters.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner, grace period of the state, declared limit
-- Returns:    1 if they were released, or 0 if none were held.
--             The reply is {result, 'unfinished'} if another request must continue the handover.
--- @include find_owner
--- @include state_expires_soon
--- @include withdraw

local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace, declared_limit = unpack(ARGV)

local result = math.min(redis.call('ZREM', holders_key, unpack(members_of(find_owner(holders_key, owner)))), 1)
if result == 0 then
  withdraw(queue_key, tickets_key, owner)
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] and state_expires_soon(state_key, grace) then
  return result
end

-- These are included late so that an uncontended release does not pay for defining their functions.
--- @include holders
--- @include limit
--- @include semaphore_hand_over

local holders = open_holders(holders_key, state_key, grace)
holders.has_changed = result == 1
local queue = open_queue(queue_key, tickets_key, holders.now, front)
hand_over_permits(holders, queue, refresh_limit(holders) or tonumber(declared_limit))
close_holders(holders)
return queue.is_unfinished and {result, 'unfinished'} or result
