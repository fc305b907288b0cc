-- Keeps a limit that set_limit() has stored, which is marked with '*', for another day. Every script that changes the
-- holders of a semaphore must therefore call this. Returns the recorded limit or nil, and whether it has that mark.
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
