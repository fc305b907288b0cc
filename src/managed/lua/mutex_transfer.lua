-- Gives a mutex to a new owner for exactly the given TTL, for release_after() and hand_off(). Because the owner token
-- changes, no delayed request of the old owner can affect the lock. Repeating the request changes nothing.
--
-- Keys:       lock, and on the master of a quorum also queue and tickets
-- Arguments:  owner, new owner, TTL
-- Returns:    1 on success, 0 if it was not held, or -1 if it has another owner
--- @include withdraw

local lock, queue_key, tickets_key = KEYS[1], KEYS[2], KEYS[3]
local owner, successor, ttl = unpack(ARGV)

local holder = redis.call('GET', lock)
if holder == owner then
  redis.call('PEXPIRE', lock, ttl)  -- At maxmemory, SET would fail as the first write.
  redis.call('SET', lock, successor, 'PX', ttl)
elseif holder ~= successor then
  if queue_key then  -- The holder of a quorum may still be waiting on this master.
    withdraw(queue_key, tickets_key, owner)
  end
  return holder and -1 or 0
end
return 1
