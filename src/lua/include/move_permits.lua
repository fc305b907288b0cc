--- @include add_holder

-- Replaces a holder with another one, whose permits last for `ttl`.
local function move_permits(holders, owner, successor, ttl)
  redis.call('ZREM', holders.key, successor)  -- This changes nothing, but lets a full server accept the next writes.
  add_holder(holders, successor, holders.now + ttl)
  holders.count = holders.count - redis.call('ZREM', holders.key, unpack(members_of(owner)))
end
