-- Acquires permits as semaphore_acquire.lua does, and then assigns the lowest free numbers to them. A handover only
-- reserves permits, so a waiter gets its numbers by repeating this request. The cost grows with the number of holders.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  pending owner, grace period of the state, declared limit, TTL, and for a waiter its stamp and channel.
--             Without arguments, the script is only loaded.
-- Returns:    "<fencing token> <number>...", the recorded limit if it differs from the declared one, or a busy reply
--- @include holders
--- @include acquire_permits
--- @include find_owner
--- @include numbers
--- @include permit_fence

local function free_numbers(holders, count)
  local is_taken = {}
  for _, member in ipairs(redis.call('ZRANGE', holders.key, '0', '-1')) do
    for number in string.gmatch(numbers_of(member), '%d+') do
      is_taken[tonumber(number)] = true
    end
  end
  local free, candidate = {}, 0
  while #free < count do
    if not is_taken[candidate] then
      table.insert(free, candidate)
    end
    candidate = candidate + 1
  end
  return ' ' .. table.concat(free, ' ')
end

local function reply_with_numbers(holders, request)
  local numbers = numbers_of(request.owner)
  if numbers == '' then
    numbers = free_numbers(holders, role_of(request.owner))
    redis.call('ZADD', holders.key, request.expiry, with_numbers(request.owner, numbers))
    redis.call('ZREM', holders.key, request.owner)
  end
  return next_fence(holders) .. numbers
end

local owner, grace, limit, ttl, stamp, channel = unpack(ARGV)
if not owner then
  return nil
end

local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local is_waiting = redis.call('ZSCORE', queue.order, owner)  -- A waiter has no numbers yet, so the search is skipped.
local request = permit_request(holders, is_waiting and owner or find_owner(holders.key, owner), ttl, stamp, channel)
local rejection = acquire_permits(holders, queue, request, tonumber(limit))
local reply = rejection or reply_with_numbers(holders, request)
close_holders(holders)
return reply
