-- Renews a holder of a semaphore or shared_mutex, without ever shortening its lease. It uses only one key, so that it
-- also works while a hash slot migrates.
--
-- Keys:       holders
-- Arguments:  TTL, and the owner in each role that it may have
-- Returns:    1 on success, or 0 if the lease is gone
--- @include time
--- @include holds
--- @include extend_key

local holders_key, ttl, now = KEYS[1], ARGV[1], server_time()

for i = 2, #ARGV do
  local owner = ARGV[i]
  if holds(holders_key, owner, now) then
    extend_key(holders_key, ttl)  -- At maxmemory, ZADD would fail as the first write.
    for _, member in ipairs(members_of(owner)) do
      redis.call('ZADD', holders_key, 'GT', now + ttl, member)
    end
    return 1
  end
end
return 0
