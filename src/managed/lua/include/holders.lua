--- @include time

-- Removes the expired permits, and returns a table that tracks the others while the script runs. `state_key` is a hash
-- with the limit and the last fencing token, and should outlast the holders by `grace`. The fields `last_expiry` and
-- `fence` are cached in the table once they are known.
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end

-- Makes the set expire with its last holder, and the state one grace period later. Call this after any change.
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then  -- The holder with the longest lease may have left.
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
