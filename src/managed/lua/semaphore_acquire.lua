-- Acquires permits, or queues for them. Repeating the request keeps the caller's position or returns its grant.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner, grace period of the state, declared limit, TTL, and for a waiter its stamp and channel.
--             Without arguments, the script is only loaded.
-- Returns:    OK, the recorded limit if it differs from the declared one, or a busy reply
--- @include holders
--- @include acquire_permits

local owner, grace, limit, ttl, stamp, channel = unpack(ARGV)
if not owner then
  return nil
end

local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local rejection = acquire_permits(holders, queue, permit_request(holders, owner, ttl, stamp, channel), tonumber(limit))
close_holders(holders)
return rejection or 'OK'
