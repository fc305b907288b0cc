-- Renews a mutex and issues a new fencing token, which is how a multi_mutex completes an acquisition that had to wait.
--
-- Keys:       lock, fences
-- Arguments:  owner, TTL, TTL of the fences key
-- Returns:    the fencing token as a stream ID, or 0 if the owner does not hold the mutex
--- @include extend_key
--- @include mutex_fence

local lock, fences = KEYS[1], KEYS[2]
local owner, ttl, fence_ttl = unpack(ARGV)

if redis.call('GET', lock) ~= owner then
  return 0
end
extend_key(lock, ttl)
return next_fence_id(fences, fence_ttl)
