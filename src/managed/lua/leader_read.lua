-- Reads the last announcement of an election together with the holder of its lock.
--
-- Keys:       lock, announcements
-- Arguments:  none
-- Returns:    {the announcement as XREVRANGE returns it, the owner of the lock}
local lock, announcements = KEYS[1], KEYS[2]

return {redis.call('XREVRANGE', announcements, '+', '-', 'COUNT', '1'), redis.call('GET', lock)}
