-- Reads the random rank by which all waiters order the masters of a quorum, and stores one if there is none.
--
-- Keys:       lock (for routing only), rank
-- Arguments:  a random string, TTL of the rank
-- Returns:    the rank
local rank_key = KEYS[2]
local proposal, ttl = unpack(ARGV)

local rank = redis.call('GET', rank_key) or proposal
redis.call('SET', rank_key, rank, 'PX', ttl)
return rank
