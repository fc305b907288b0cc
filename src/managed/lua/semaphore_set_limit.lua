-- Overrides the limit that clients declare, and serves the waiters that fit under the new one.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  limit, grace period of the state
-- Returns:    1
--- @include holders
--- @include limit
--- @include semaphore_hand_over

local new_limit, grace = unpack(ARGV)

local holders = open_holders(KEYS[1], KEYS[4], grace)
redis.call('HSET', holders.state, 'limit', new_limit .. '*')
local limit = refresh_limit(holders)
hand_over_permits(holders, open_queue(KEYS[2], KEYS[3], holders.now), limit)
close_holders(holders)
return 1
