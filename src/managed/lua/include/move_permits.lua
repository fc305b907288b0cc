--- @include add_holder

-- Replaces a holder with another one, whose permits last for `ttl`.
local function move_permits(holders, owner, successor, ttl)
  redis.call('ZREM', holders.key, successor)  -- This no-op write lets the following ones succeed at maxmemory.
  add_holder(holders, successor, holders.now + ttl)
  holders.count = holders.count - redis.call('ZREM', holders.key, unpack(members_of(owner)))
end
