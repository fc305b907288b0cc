-- Makes a key last for at least `ttl`. This writes even if the key already lasts longer, because WAIT counts only writes.
local function extend_key(key, ttl)
  -- Redis 7 added both this field and the GT option.
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
