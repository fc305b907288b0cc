-- Acquires a mutex, or queues for it. Repeating the request keeps the caller's position or returns its grant.
--
-- Keys:       lock, queue, tickets, fences
-- Arguments:  owner, TTL, TTL of the fences key (0 for no fencing token), and for a waiter its stamp and channel.
--             Without arguments, the script is only loaded.
-- Returns:    the fencing token as a stream ID, OK if none was requested, or a busy reply
--- @include time
--- @include mutex_hand_over
--- @include reply_busy

local lock, fences = KEYS[1], KEYS[4]
local request = {owner = ARGV[1], ttl = ARGV[2], fence_ttl = ARGV[3], stamp = ARGV[4], channel = ARGV[5]}
if not request.owner then
  return nil
end

local queue = open_queue(KEYS[2], KEYS[3], server_time())
local holder = redis.call('GET', lock)
if not holder or holder == RESERVED then
  holder = hand_over_mutex(lock, fences, queue, request.owner)
end

if not holder or holder == request.owner then
  if not holder or redis.call('PTTL', lock) < tonumber(request.ttl) then
    redis.call('SET', lock, request.owner, 'PX', request.ttl)
  end
  return next_fence_id(fences, request.fence_ttl) or redis.status_reply('OK')
end

-- Another program's lock does not begin with an owner token, and its release notifies nobody.
request.must_poll = holder ~= RESERVED and string.match(holder, '^(%x*)%-') ~= token_of(holder)
return reply_busy(queue, request, redis.call('PTTL', lock))
