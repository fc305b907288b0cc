--- @include members

-- Adds a holder's permits, or extends them if they exist.
local function add_holder(holders, owner, expiry)
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
