-- Gives a holder's permits to a new owner for exactly the given TTL, as mutex_transfer.lua does for a mutex.
--
-- Keys:       holders, state
-- Arguments:  grace period of the state, TTL, and a pair of old and new owner for each role that the holder may have
-- Returns:    1 on success, or 0 if the lease is gone
--- @include holders
--- @include holds
--- @include limit
--- @include move_permits

local grace, ttl = ARGV[1], ARGV[2]
local holders = open_holders(KEYS[1], KEYS[2], grace)

for i = 3, #ARGV, 2 do
  local owner, successor = ARGV[i], ARGV[i + 1]
  if holds(holders.key, successor, holders.now) then
    return 1
  end
  if holds(holders.key, owner, holders.now) then
    move_permits(holders, owner, successor, ttl)
    refresh_limit(holders)
    close_holders(holders)
    return 1
  end
end
return 0
