--- @include members

-- Adds a holder's permits, or extends them if they exist.
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  -- This cannot wait for close_holders(), because an error may end the script after a waiter was notified.
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
