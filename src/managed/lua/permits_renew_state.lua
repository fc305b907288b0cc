-- Makes the state outlast the current holders, and records the limit of a semaphore again if it was lost.
--
-- Keys:       holders, state
-- Arguments:  grace period of the state, declared limit (0 for a shared_mutex)
-- Returns:    1
--- @include holders
--- @include limit

local grace, declared_limit = unpack(ARGV)

local holders = open_holders(KEYS[1], KEYS[2], grace)
if holders.count > 0 then
  if not refresh_limit(holders) and declared_limit ~= '0' then
    redis.call('HSET', holders.state, 'limit', declared_limit)
  end
  holders.has_changed = true
end
close_holders(holders)
return 1
