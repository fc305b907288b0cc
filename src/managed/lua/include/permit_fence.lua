-- Issues a fencing token. It advances with the clock as that of a mutex does, so it grows even if the state was lost.
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
