-- Releases a shared_mutex in either mode or withdraws the owner's ticket, and then serves the waiters.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner, grace period of the state
-- Returns:    1 if it was released, or 0 if it was not held.
--             The reply is {result, 'unfinished'} if another request must continue the handover.
--- @include mode
--- @include state_expires_soon
--- @include withdraw

local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace = unpack(ARGV)

local result = math.min(redis.call('ZREM', holders_key, in_mode(owner, READER), in_mode(owner, WRITER)), 1)
if result == 0 then
  withdraw(queue_key, tickets_key, owner)
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] and state_expires_soon(state_key, grace) then
  return result
end

-- These are included late so that an uncontended release does not pay for defining their functions.
--- @include holders
--- @include shared_hand_over

local holders = open_holders(holders_key, state_key, grace)
holders.has_changed = result == 1
local queue = open_queue(queue_key, tickets_key, holders.now, front)
hand_over_shared(holders, queue)
close_holders(holders)
return queue.is_unfinished and {result, 'unfinished'} or result
