--- @include members

-- Returns whether an owner still has all of its permits.
local function holds(holders_key, owner, now)
  for _, member in ipairs(members_of(owner)) do
    if (tonumber(redis.call('ZSCORE', holders_key, member)) or 0) < now then
      return false
    end
  end
  return true
end
