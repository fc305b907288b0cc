-- Rejects Redis 6.0, which would otherwise work until a lock is first contended. INFO may be forbidden, so this looks
-- for a command that was added in 6.2. Only Redis 7 and later define REDIS_VERSION.
--
-- Keys:       lock (for routing only)
-- Arguments:  none
-- Returns:    1, or the error UNSUPPORTED
if redis.REDIS_VERSION or not string.find(redis.pcall('HRANDFIELD').err or '', 'Unknown') then
  return 1
end
return redis.error_reply('UNSUPPORTED server version')
