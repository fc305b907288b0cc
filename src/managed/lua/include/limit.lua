-- Returns the recorded limit or nil, and whether it is an override from set_limit(), which is marked with '*'. An
-- override is also kept for another day, so every script that changes the holders of a semaphore must call this.
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
