-- Renews any number of mutexes, without ever reducing a TTL.
--
-- Keys:       the locks
-- Arguments:  TTL, and the owner of each lock
-- Returns:    an array with 1 for each lock that was renewed, 0 if it was not held, or -1 if it has another owner
--- @include extend_key

local ttl = ARGV[1]
local results = {}
for i, holder in ipairs(redis.call('MGET', unpack(KEYS))) do
  if holder == ARGV[i + 1] then
    extend_key(KEYS[i], ttl)
    results[i] = 1
  else
    results[i] = holder and -1 or 0
  end
end
return results
