-- Releases a mutex and hands it to the next waiter, or withdraws the owner's ticket.
--
-- Keys:       lock, queue, tickets, fences
-- Arguments:  owner ("<owner token>-<label>")
-- Returns:    1 if it was released, 0 if it was not held, or -1 if it has another owner.
--             The reply is {result, 'unfinished'} if another request must continue the handover.
--- @include reserved
--- @include withdraw

local lock, queue_key, tickets_key, fences = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local owner = ARGV[1]

local holder = redis.call('GET', lock)
local result = holder == owner and 1 or 0
if holder ~= owner then
  withdraw(queue_key, tickets_key, owner)
  if holder and holder ~= RESERVED then
    return -1
  end
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] then
  redis.call('DEL', lock)
  return result
end

-- These are included late so that an uncontended release does not pay for defining their functions.
--- @include time
--- @include mutex_hand_over

local queue = open_queue(queue_key, tickets_key, server_time(), front)
if not hand_over_mutex(lock, fences, queue) then
  redis.call('DEL', lock)
end
return queue.is_unfinished and {result, 'unfinished'} or result
