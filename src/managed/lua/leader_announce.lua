-- Announces a leader with the ID "<term>-0", or its resignation with "<term>-1". Stream IDs only grow, so a leader that
-- was replaced cannot overwrite the entry of its successor.
--
-- Keys:       lock (for routing only), announcements
-- Arguments:  ID, address, TTL of the announcement (0 to keep it)
-- Returns:    1, or 0 if there is a newer announcement
local announcements = KEYS[2]
local id, address, ttl = unpack(ARGV)

local result = redis.pcall('XADD', announcements, 'MAXLEN', '1', id, 'address', address)
if type(result) == 'table' then
  return string.find(result.err, 'smaller') and 0 or result  -- Redis has no error code for an ID that is too small.
end
if ttl == '0' then
  redis.call('PERSIST', announcements)
else
  redis.call('PEXPIRE', announcements, ttl)
end
return 1
