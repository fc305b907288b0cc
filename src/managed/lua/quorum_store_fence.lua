-- Stores the fencing token of a quorum on one master. Only the holder of that master may do so, which keeps a failed
-- attempt from disturbing the winner.
--
-- Keys:       lock, fences
-- Arguments:  owner token, a stream ID or '*' for the next free one, TTL of the fences key
-- Returns:    the ID, nil if the caller is not the holder, or an error if the master has seen a larger ID
--- @include token

local lock, fences = KEYS[1], KEYS[2]
local token, proposed_id, fence_ttl = unpack(ARGV)

if token_of(redis.call('GET', lock) or '') ~= token then
  return nil
end
local id = redis.call('XADD', fences, 'MAXLEN', '0', proposed_id, 'f', '1')
redis.call('PEXPIRE', fences, fence_ttl)
return id
