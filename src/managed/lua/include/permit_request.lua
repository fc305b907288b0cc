-- Builds the table that describes an acquire request for permits.
local function permit_request(holders, owner, ttl, stamp, channel)
  return {
    owner = owner, ttl = ttl, stamp = stamp, channel = channel, expiry = holders.now + ttl,
    fence_ttl = stamp and string.format('%.0f', ttl + holders.grace),
  }
end

-- Returns the time until the first lease expires, or until `first_ticket` does if that is sooner.
local function time_to_next_expiry(holders, first_ticket)
  local WITHOUT_HOLDERS = 1000
  local lease_expiry = holders.first_expiry or holders.now + WITHOUT_HOLDERS
  return math.max(math.min(lease_expiry, first_ticket and first_ticket.expiry or math.huge) - holders.now, 1)
end
