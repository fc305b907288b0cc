-- Takes over a mutex that was offered by hand_off(). Repeating the request returns the grant.
--
-- Keys:       lock, fences
-- Arguments:  owner of the offer, new owner, TTL, TTL of the fences key (0 for no fencing token)
-- Returns:    the fencing token as a stream ID, OK if none was requested, or 0 if the offer is gone
--- @include extend_key
--- @include mutex_fence

local lock, fences = KEYS[1], KEYS[2]
local offer, adopter, ttl, fence_ttl = unpack(ARGV)

local holder = redis.call('GET', lock)
if holder ~= offer and holder ~= adopter then
  return 0
end
extend_key(lock, '1')  -- This no-op write lets the following ones succeed at maxmemory.
local fence = next_fence_id(fences, fence_ttl)  -- If this fails, the offer is still intact.
if holder == offer then
  redis.call('SET', lock, adopter, 'PX', ttl)
end
return fence or redis.status_reply('OK')
