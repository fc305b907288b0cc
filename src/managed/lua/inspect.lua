-- Takes a snapshot of a lock of any kind.
--
-- Keys:       lock, queue of a mutex, queue of permits, state. A name that cannot have helper keys is passed alone.
-- Arguments:  none
-- Returns:    {'string', waiters, owner, TTL} for a mutex,
--             {'zset' or 'none', waiters, members with their scores, server time, limit} for permits or a free lock,
--             or {type} for any other key
--- @include time

local lock, mutex_queue, permit_queue, state = unpack(KEYS)

local key_type = redis.call('TYPE', lock).ok
if key_type ~= 'string' and key_type ~= 'zset' and key_type ~= 'none' then
  return {key_type}
end
local waiters = state and redis.call('ZCARD', mutex_queue) + redis.call('ZCARD', permit_queue) or 0
if key_type == 'string' then
  return {key_type, waiters, redis.call('GET', lock), redis.call('PTTL', lock)}
end
-- The member formats of a semaphore, a shared_mutex, an additional permit, and the core's semaphores.
local TOKEN = '^' .. string.rep('%x', 32)
local function is_permit(member)
  return member:find(TOKEN .. '|%d+[pn]?|')
    or member:find(TOKEN .. '|[rw]|')
    or member:find(TOKEN .. '#%d+$')
    or member:find(TOKEN .. '@[^:]*:%d')
end
-- Any other sorted set is not ours to interpret, and may be too large to read.
local first = redis.call('ZRANGE', lock, '0', '0')[1]
if first and not is_permit(first) then
  return {key_type}
end
local members = redis.call('ZRANGE', lock, '0', '-1', 'WITHSCORES')
return {key_type, waiters, members, server_time(), state ~= nil and redis.call('HGET', state, 'limit')}
