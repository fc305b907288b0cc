-- Returns the recorded limit of a semaphore or nil, and whether set_limit() stored it. Such a limit is marked with '*',
-- and this function arranges for it to be kept for another day.
local function load_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
