// Generated from src/managed/lua/*.lua by src/managed/lua/generate. Do not edit.
// clang-format off
#include <tranca/managed/detail/protocol/scripts.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail::scripts {

constinit const script fenced_read{"8576d9e12c1de98f0c105ba686e81b24f2a68bd3",
R"lua(local resource, fence = KEYS[1], ARGV[1]
if tonumber(fence) < tonumber(redis.call('HGET', resource, 'fence') or 0) then
  return 0
end
redis.call('HSET', resource, 'fence', fence)
return {redis.call('HGET', resource, 'value') or nil}
)lua"};

constinit const script fenced_write{"a0be7205e21526f26c6e4dc8a8958bfca74952c2",
R"lua(local resource, fence, value = KEYS[1], ARGV[1], ARGV[2]
if tonumber(fence) < tonumber(redis.call('HGET', resource, 'fence') or 0) then
  return 0
end
redis.call('HSET', resource, 'fence', fence, 'value', value)
return 1
)lua"};

constinit const script inspect{"130419e21eb1664338f311ff70ff881c164b3123",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local lock, mutex_queue, permit_queue, state = unpack(KEYS)
local key_type = redis.call('TYPE', lock).ok
if key_type ~= 'string' and key_type ~= 'zset' and key_type ~= 'none' then
  return {key_type}
end
local waiters = state and redis.call('ZCARD', mutex_queue) + redis.call('ZCARD', permit_queue) or 0
if key_type == 'string' then
  return {key_type, waiters, redis.call('GET', lock), redis.call('PTTL', lock)}
end
local TOKEN = '^' .. string.rep('%x', 32)
local function is_permit(member)
  return member:find(TOKEN .. '|%d+[pn]?|')
    or member:find(TOKEN .. '|[rw]|')
    or member:find(TOKEN .. '#%d+$')
    or member:find(TOKEN .. '@[^:]*:%d')
end
local first = redis.call('ZRANGE', lock, '0', '0')[1]
if first and not is_permit(first) then
  return {key_type}
end
local members = redis.call('ZRANGE', lock, '0', '-1', 'WITHSCORES')
return {key_type, waiters, members, server_time(), state ~= nil and redis.call('HGET', state, 'limit')}
)lua"};

constinit const script leader_announce{"5a58e715ca11a6d7abda4d018bc68dfa777788b7",
R"lua(local announcements = KEYS[2]
local id, address, ttl = unpack(ARGV)
local result = redis.pcall('XADD', announcements, 'MAXLEN', '1', id, 'address', address)
if type(result) == 'table' then
  return string.find(result.err, 'smaller') and 0 or result
end
if ttl == '0' then
  redis.call('PERSIST', announcements)
else
  redis.call('PEXPIRE', announcements, ttl)
end
return 1
)lua"};

constinit const script leader_read{"5e7f05cb9cdbf4ce744f828fe3e9577954a1b8c3",
R"lua(local lock, announcements = KEYS[1], KEYS[2]
return {redis.call('XREVRANGE', announcements, '+', '-', 'COUNT', '1'), redis.call('GET', lock)}
)lua"};

constinit const script mutex_acquire{"3a1a172ba70224d2f83058b7340efb6bd0bdb170",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
local RESERVED = 'reserved'
local function hand_over_mutex(lock, fences, queue, caller)
  local RESERVATION_TTL = '4000'
  local ticket = first_waiter(queue, caller)
  if queue.is_unfinished then
    redis.call('SET', lock, RESERVED, 'PX', RESERVATION_TTL)
    return RESERVED
  end
  if not ticket then
    return nil
  end
  remove_ticket(queue, ticket)
  if ticket.owner == caller then
    return nil
  end
  redis.call('SET', lock, ticket.owner, 'PXAT', ticket.expiry)
  if ticket.channel ~= '' then
    local succeeded, fence = pcall(next_fence_id, fences, ticket.fence_ttl)
    notify(ticket, ticket.stamp, succeeded and fence or '')
  end
  return ticket.owner
end
local function sweep_dead_tickets(queue)
  local SAMPLE_SIZE, GRACE_AFTER_EXPIRY, MIN_TTL_WITHOUT_SUBSCRIBER = '3', 9000, 5000
  while queue.budget > 0 do
    local budget_before = queue.budget
    local sample = redis.call('HRANDFIELD', queue.tickets, SAMPLE_SIZE, 'WITHVALUES')
    for i = 1, #sample, 2 do
      local ticket = parse_ticket(sample[i], sample[i + 1], queue.now)
      if ticket.time_left < -GRACE_AFTER_EXPIRY
        or (ticket.time_left < MIN_TTL_WITHOUT_SUBSCRIBER and not may_be_listening(ticket.channel)) then
        remove_ticket(queue, ticket)
      end
    end
    if queue.budget == budget_before then
      return true
    end
  end
  return false
end
local function reply_busy(queue, request, retry_after)
  local MAX_TICKET_TTL, MAX_POLLING_TICKET_TTL, QUEUE_TTL = 10000, 1000, '10000'
  local NEW_WAITERS_PER_SWEEP, WILL_BE_NOTIFIED = 64, -1
  if queue.is_unfinished then
    retry_after = 'unfinished'
  end
  if not request.stamp then
    return {retry_after}
  end
  local edge = request.goes_first and '0' or '-1'
  local neighbor = redis.call('ZRANGE', queue.order, edge, edge, 'WITHSCORES')[2] or 0
  local score = neighbor + (request.goes_first and -1 or 1)
  local is_new = redis.call('ZADD', queue.order, 'NX', string.format('%.0f', score), request.owner) == 1
  redis.call('PEXPIRE', queue.order, QUEUE_TTL)
  local is_subscribed = request.channel ~= '' and redis.pcall('PUBSUB', 'NUMSUB', request.channel)[2] ~= 0
  local polls = request.must_poll or not is_subscribed
  local expiry = queue.now + math.min(request.ttl, polls and MAX_POLLING_TICKET_TTL or MAX_TICKET_TTL)
  local channel = polls and '' or request.channel
  local ticket = string.format('%.0f ', expiry) .. request.stamp .. ' ' .. request.fence_ttl .. ' ' .. channel
  redis.call('HSET', queue.tickets, request.owner, ticket)
  redis.call('PEXPIRE', queue.tickets, QUEUE_TTL)
  local sweeps = not queue.is_unfinished and (not is_new or score % NEW_WAITERS_PER_SWEEP == 0)
  if sweeps and not sweep_dead_tickets(queue) then
    retry_after = 0
  end
  local position = polls and redis.call('ZRANK', queue.order, request.owner) or WILL_BE_NOTIFIED
  return {retry_after, is_subscribed and 1 or 0, position}
end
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
request.must_poll = holder ~= RESERVED and string.match(holder, '^(%x*)%-') ~= token_of(holder)
return reply_busy(queue, request, redis.call('PTTL', lock))
)lua"};

constinit const script mutex_adopt{"aff9f7738d9c773cf677d9063a8549b6a7c648ac",
R"lua(local function extend_key(key, ttl)
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
local lock, fences = KEYS[1], KEYS[2]
local offer, adopter, ttl, fence_ttl = unpack(ARGV)
local holder = redis.call('GET', lock)
if holder ~= offer and holder ~= adopter then
  return 0
end
extend_key(lock, '1')
local fence = next_fence_id(fences, fence_ttl)
if holder == offer then
  redis.call('SET', lock, adopter, 'PX', ttl)
end
return fence or redis.status_reply('OK')
)lua"};

constinit const script mutex_confirm{"679c9a816dffca7877b2e9319e5d2fd9d0eca462",
R"lua(local function extend_key(key, ttl)
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
local lock, fences = KEYS[1], KEYS[2]
local owner, ttl, fence_ttl = unpack(ARGV)
if redis.call('GET', lock) ~= owner then
  return 0
end
extend_key(lock, ttl)
return next_fence_id(fences, fence_ttl)
)lua"};

constinit const script mutex_extend{"292fa90995b4e3d660e2d4d2ec182ba138fa641c",
R"lua(local function extend_key(key, ttl)
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
local ttl = ARGV[1]
local results = {}
for i, holder in ipairs(redis.call('MGET', unpack(KEYS))) do
  if holder == ARGV[i + 1] then
    extend_key(KEYS[i], ttl)
    results[i] = 1
  else
    results[i] = holder and -1 or 0
  end
end
return results
)lua"};

constinit const script mutex_release{"be19131b0b6f8a87bd0f40b3ae9c9f8334d70d38",
R"lua(local RESERVED = 'reserved'
local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
local lock, queue_key, tickets_key, fences = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local owner = ARGV[1]
local holder = redis.call('GET', lock)
local result = holder == owner and 1 or 0
if holder ~= owner then
  withdraw(queue_key, tickets_key, owner)
  if holder and holder ~= RESERVED then
    return -1
  end
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] then
  redis.call('DEL', lock)
  return result
end
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
local function hand_over_mutex(lock, fences, queue, caller)
  local RESERVATION_TTL = '4000'
  local ticket = first_waiter(queue, caller)
  if queue.is_unfinished then
    redis.call('SET', lock, RESERVED, 'PX', RESERVATION_TTL)
    return RESERVED
  end
  if not ticket then
    return nil
  end
  remove_ticket(queue, ticket)
  if ticket.owner == caller then
    return nil
  end
  redis.call('SET', lock, ticket.owner, 'PXAT', ticket.expiry)
  if ticket.channel ~= '' then
    local succeeded, fence = pcall(next_fence_id, fences, ticket.fence_ttl)
    notify(ticket, ticket.stamp, succeeded and fence or '')
  end
  return ticket.owner
end
local queue = open_queue(queue_key, tickets_key, server_time(), front)
if not hand_over_mutex(lock, fences, queue) then
  redis.call('DEL', lock)
end
return queue.is_unfinished and {result, 'unfinished'} or result
)lua"};

constinit const script mutex_transaction{"1d4389c12e65102d27de555f57a2512226d4a210",
R"lua(local must_release, lock_count = ARGV[1] == 'release', tonumber(ARGV[2])
for i = 1, lock_count do
  if redis.pcall('GET', KEYS[i]) ~= ARGV[2 + i] then
    return nil
  end
end
local replies = {}
local at = 3 + lock_count
while at <= #ARGV do
  local last = at + ARGV[at]
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  replies[#replies + 1] = reply
  if type(reply) == 'table' and reply.err then
    local message = string.gsub(reply.err, '^@user_script: %d+: %-', '')
    if #replies == 1 and string.find(message, '^READONLY ') then
      return redis.error_reply(message)
    end
    return {replies}
  end
  at = last + 1
end
if not must_release then
  return {replies}
end
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
local RESERVED = 'reserved'
local function hand_over_mutex(lock, fences, queue, caller)
  local RESERVATION_TTL = '4000'
  local ticket = first_waiter(queue, caller)
  if queue.is_unfinished then
    redis.call('SET', lock, RESERVED, 'PX', RESERVATION_TTL)
    return RESERVED
  end
  if not ticket then
    return nil
  end
  remove_ticket(queue, ticket)
  if ticket.owner == caller then
    return nil
  end
  redis.call('SET', lock, ticket.owner, 'PXAT', ticket.expiry)
  if ticket.channel ~= '' then
    local succeeded, fence = pcall(next_fence_id, fences, ticket.fence_ttl)
    notify(ticket, ticket.stamp, succeeded and fence or '')
  end
  return ticket.owner
end
local function release(lock, queue_key, tickets_key, fences)
  local queue = open_queue(queue_key, tickets_key, server_time())
  if not hand_over_mutex(lock, fences, queue) then
    redis.call('DEL', lock)
  end
  return not queue.is_unfinished
end
local succeeded, is_finished = pcall(release, unpack(KEYS, 1, 4))
return succeeded and is_finished and {replies} or {replies, 'unfinished'}
)lua"};

constinit const script mutex_transfer{"93420d1b16e581fd4721c6737c1a6c8936a4d6c3",
R"lua(local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
local lock, queue_key, tickets_key = KEYS[1], KEYS[2], KEYS[3]
local owner, successor, ttl = unpack(ARGV)
local holder = redis.call('GET', lock)
if holder == owner then
  redis.call('PEXPIRE', lock, ttl)
  redis.call('SET', lock, successor, 'PX', ttl)
elseif holder ~= successor then
  if queue_key then
    withdraw(queue_key, tickets_key, owner)
  end
  return holder and -1 or 0
end
return 1
)lua"};

constinit const script permits_extend{"f3a7f5fee731493e976307b8480393fa0e970cf1",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function holds(holders_key, owner, now)
  for _, member in ipairs(members_of(owner)) do
    if (tonumber(redis.call('ZSCORE', holders_key, member)) or 0) < now then
      return false
    end
  end
  return true
end
local function extend_key(key, ttl)
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
local holders_key, ttl, now = KEYS[1], ARGV[1], server_time()
for i = 2, #ARGV do
  local owner = ARGV[i]
  if holds(holders_key, owner, now) then
    extend_key(holders_key, ttl)
    for _, member in ipairs(members_of(owner)) do
      redis.call('ZADD', holders_key, 'GT', now + ttl, member)
    end
    return 1
  end
end
return 0
)lua"};

constinit const script permits_renew_state{"6101d53e070da896b159b6619d49518cdab0cf45",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local grace, declared_limit = unpack(ARGV)
local holders = open_holders(KEYS[1], KEYS[2], grace)
if holders.count > 0 then
  if not refresh_limit(holders) and declared_limit ~= '0' then
    redis.call('HSET', holders.state, 'limit', declared_limit)
  end
  holders.has_changed = true
end
close_holders(holders)
return 1
)lua"};

constinit const script permits_transfer{"2b56cde004cdacbf58d187d15b82182ace11305f",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function holds(holders_key, owner, now)
  for _, member in ipairs(members_of(owner)) do
    if (tonumber(redis.call('ZSCORE', holders_key, member)) or 0) < now then
      return false
    end
  end
  return true
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function move_permits(holders, owner, successor, ttl)
  redis.call('ZREM', holders.key, successor)
  add_holder(holders, successor, holders.now + ttl)
  holders.count = holders.count - redis.call('ZREM', holders.key, unpack(members_of(owner)))
end
local grace, ttl = ARGV[1], ARGV[2]
local holders = open_holders(KEYS[1], KEYS[2], grace)
for i = 3, #ARGV, 2 do
  local owner, successor = ARGV[i], ARGV[i + 1]
  if holds(holders.key, successor, holders.now) then
    return 1
  end
  if holds(holders.key, owner, holders.now) then
    move_permits(holders, owner, successor, ttl)
    refresh_limit(holders)
    close_holders(holders)
    return 1
  end
end
return 0
)lua"};

constinit const script probe_create_streams{"da164581ca03b463dccc33dc9d6c9d654f988ff9",
R"lua(local TTL = '1000'
for i = 2, #KEYS do
  redis.call('PEXPIRE', KEYS[i], TTL)
  redis.call('XADD', KEYS[i], 'MAXLEN', '0', '*', 'f', '1')
  redis.call('PEXPIRE', KEYS[i], TTL)
end
)lua"};

constinit const script probe_delete_streams{"c9b84912b72d099c7d12d39b5aaec737a38c2250",
R"lua(for i = 2, #KEYS do
  redis.call('PEXPIRE', KEYS[i], '0')
end
)lua"};

constinit const script probe_publish{"9e84b662d671b9657875719bd7552d67666d0ce0",
R"lua(local channel, message = unpack(ARGV)
return redis.call('PUBLISH', channel, message)
)lua"};

constinit const script probe_version{"7d655c35466689bdcdd29fc8f06bc0e5cb401b75",
R"lua(if redis.REDIS_VERSION or not string.find(redis.pcall('HRANDFIELD').err or '', 'Unknown') then
  return 1
end
return redis.error_reply('UNSUPPORTED server version')
)lua"};

constinit const script quorum_rank{"fe319f897d405dc5f7557be0115d063080307700",
R"lua(local rank_key = KEYS[2]
local proposal, ttl = unpack(ARGV)
local rank = redis.call('GET', rank_key) or proposal
redis.call('SET', rank_key, rank, 'PX', ttl)
return rank
)lua"};

constinit const script quorum_store_fence{"b1dc36fdec007a2e86a39bf98781fbe74d51a1d3",
R"lua(local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local lock, fences = KEYS[1], KEYS[2]
local token, proposed_id, fence_ttl = unpack(ARGV)
if token_of(redis.call('GET', lock) or '') ~= token then
  return nil
end
local id = redis.call('XADD', fences, 'MAXLEN', '0', proposed_id, 'f', '1')
redis.call('PEXPIRE', fences, fence_ttl)
return id
)lua"};

constinit const script semaphore_acquire{"a37fe9350349112a13263abf99d8cb1215d5b0a8",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function permit_request(holders, owner, ttl, stamp, channel)
  return {
    owner = owner, ttl = ttl, stamp = stamp, channel = channel, expiry = holders.now + ttl,
    fence_ttl = stamp and string.format('%.0f', ttl + holders.grace),
  }
end
local function time_to_next_expiry(holders, first_ticket)
  local WITHOUT_HOLDERS = 1000
  local lease_expiry = holders.first_expiry or holders.now + WITHOUT_HOLDERS
  return math.max(math.min(lease_expiry, first_ticket and first_ticket.expiry or math.huge) - holders.now, 1)
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function hand_over_permits(holders, queue, limit, request)
  while holders.count < limit do
    local ticket = next_to_admit(queue, request)
    if not ticket then
      return nil
    end
    local weight = role_of(ticket.owner)
    if weight <= limit then
      if holders.count + weight > limit then
        return ticket
      end
      add_holder(holders, ticket.owner, ticket.expiry)
      notify(ticket, ticket.stamp, '')
      queue.budget = queue.budget - (weight - 1)
    end
    remove_ticket(queue, ticket)
  end
end
local function sweep_dead_tickets(queue)
  local SAMPLE_SIZE, GRACE_AFTER_EXPIRY, MIN_TTL_WITHOUT_SUBSCRIBER = '3', 9000, 5000
  while queue.budget > 0 do
    local budget_before = queue.budget
    local sample = redis.call('HRANDFIELD', queue.tickets, SAMPLE_SIZE, 'WITHVALUES')
    for i = 1, #sample, 2 do
      local ticket = parse_ticket(sample[i], sample[i + 1], queue.now)
      if ticket.time_left < -GRACE_AFTER_EXPIRY
        or (ticket.time_left < MIN_TTL_WITHOUT_SUBSCRIBER and not may_be_listening(ticket.channel)) then
        remove_ticket(queue, ticket)
      end
    end
    if queue.budget == budget_before then
      return true
    end
  end
  return false
end
local function reply_busy(queue, request, retry_after)
  local MAX_TICKET_TTL, MAX_POLLING_TICKET_TTL, QUEUE_TTL = 10000, 1000, '10000'
  local NEW_WAITERS_PER_SWEEP, WILL_BE_NOTIFIED = 64, -1
  if queue.is_unfinished then
    retry_after = 'unfinished'
  end
  if not request.stamp then
    return {retry_after}
  end
  local edge = request.goes_first and '0' or '-1'
  local neighbor = redis.call('ZRANGE', queue.order, edge, edge, 'WITHSCORES')[2] or 0
  local score = neighbor + (request.goes_first and -1 or 1)
  local is_new = redis.call('ZADD', queue.order, 'NX', string.format('%.0f', score), request.owner) == 1
  redis.call('PEXPIRE', queue.order, QUEUE_TTL)
  local is_subscribed = request.channel ~= '' and redis.pcall('PUBSUB', 'NUMSUB', request.channel)[2] ~= 0
  local polls = request.must_poll or not is_subscribed
  local expiry = queue.now + math.min(request.ttl, polls and MAX_POLLING_TICKET_TTL or MAX_TICKET_TTL)
  local channel = polls and '' or request.channel
  local ticket = string.format('%.0f ', expiry) .. request.stamp .. ' ' .. request.fence_ttl .. ' ' .. channel
  redis.call('HSET', queue.tickets, request.owner, ticket)
  redis.call('PEXPIRE', queue.tickets, QUEUE_TTL)
  local sweeps = not queue.is_unfinished and (not is_new or score % NEW_WAITERS_PER_SWEEP == 0)
  if sweeps and not sweep_dead_tickets(queue) then
    retry_after = 0
  end
  local position = polls and redis.call('ZRANK', queue.order, request.owner) or WILL_BE_NOTIFIED
  return {retry_after, is_subscribed and 1 or 0, position}
end
local function acquire_permits(holders, queue, request, declared_limit)
  local RETRY_IF_TOO_HEAVY, SUBSCRIBED, NO_POSITION = 1000, 1, -1
  local recorded_limit, is_override = refresh_limit(holders)
  local limit = recorded_limit or declared_limit
  if limit ~= declared_limit and not is_override then
    return limit
  end
  if not recorded_limit then
    redis.call('HSET', holders.state, 'limit', limit)
    redis.call('PEXPIRE', holders.state, holders.grace)
    holders.has_changed = true
  end
  local weight = role_of(request.owner)
  local first_ticket = hand_over_permits(holders, queue, limit, request)
  local fits = not first_ticket and not queue.is_unfinished and holders.count + weight <= limit
  if fits or redis.call('ZSCORE', holders.key, request.owner) then
    add_holder(holders, request.owner, request.expiry)
    return nil
  end
  if weight > limit then
    return request.stamp and {RETRY_IF_TOO_HEAVY, SUBSCRIBED, NO_POSITION} or {RETRY_IF_TOO_HEAVY}
  end
  return reply_busy(queue, request, time_to_next_expiry(holders, first_ticket))
end
local owner, grace, limit, ttl, stamp, channel = unpack(ARGV)
if not owner then
  return nil
end
local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local rejection = acquire_permits(holders, queue, permit_request(holders, owner, ttl, stamp, channel), tonumber(limit))
close_holders(holders)
return rejection or 'OK'
)lua"};

constinit const script semaphore_acquire_numbered{"8789392ae499593d830a29e31a72e23112785eee",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function permit_request(holders, owner, ttl, stamp, channel)
  return {
    owner = owner, ttl = ttl, stamp = stamp, channel = channel, expiry = holders.now + ttl,
    fence_ttl = stamp and string.format('%.0f', ttl + holders.grace),
  }
end
local function time_to_next_expiry(holders, first_ticket)
  local WITHOUT_HOLDERS = 1000
  local lease_expiry = holders.first_expiry or holders.now + WITHOUT_HOLDERS
  return math.max(math.min(lease_expiry, first_ticket and first_ticket.expiry or math.huge) - holders.now, 1)
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function hand_over_permits(holders, queue, limit, request)
  while holders.count < limit do
    local ticket = next_to_admit(queue, request)
    if not ticket then
      return nil
    end
    local weight = role_of(ticket.owner)
    if weight <= limit then
      if holders.count + weight > limit then
        return ticket
      end
      add_holder(holders, ticket.owner, ticket.expiry)
      notify(ticket, ticket.stamp, '')
      queue.budget = queue.budget - (weight - 1)
    end
    remove_ticket(queue, ticket)
  end
end
local function sweep_dead_tickets(queue)
  local SAMPLE_SIZE, GRACE_AFTER_EXPIRY, MIN_TTL_WITHOUT_SUBSCRIBER = '3', 9000, 5000
  while queue.budget > 0 do
    local budget_before = queue.budget
    local sample = redis.call('HRANDFIELD', queue.tickets, SAMPLE_SIZE, 'WITHVALUES')
    for i = 1, #sample, 2 do
      local ticket = parse_ticket(sample[i], sample[i + 1], queue.now)
      if ticket.time_left < -GRACE_AFTER_EXPIRY
        or (ticket.time_left < MIN_TTL_WITHOUT_SUBSCRIBER and not may_be_listening(ticket.channel)) then
        remove_ticket(queue, ticket)
      end
    end
    if queue.budget == budget_before then
      return true
    end
  end
  return false
end
local function reply_busy(queue, request, retry_after)
  local MAX_TICKET_TTL, MAX_POLLING_TICKET_TTL, QUEUE_TTL = 10000, 1000, '10000'
  local NEW_WAITERS_PER_SWEEP, WILL_BE_NOTIFIED = 64, -1
  if queue.is_unfinished then
    retry_after = 'unfinished'
  end
  if not request.stamp then
    return {retry_after}
  end
  local edge = request.goes_first and '0' or '-1'
  local neighbor = redis.call('ZRANGE', queue.order, edge, edge, 'WITHSCORES')[2] or 0
  local score = neighbor + (request.goes_first and -1 or 1)
  local is_new = redis.call('ZADD', queue.order, 'NX', string.format('%.0f', score), request.owner) == 1
  redis.call('PEXPIRE', queue.order, QUEUE_TTL)
  local is_subscribed = request.channel ~= '' and redis.pcall('PUBSUB', 'NUMSUB', request.channel)[2] ~= 0
  local polls = request.must_poll or not is_subscribed
  local expiry = queue.now + math.min(request.ttl, polls and MAX_POLLING_TICKET_TTL or MAX_TICKET_TTL)
  local channel = polls and '' or request.channel
  local ticket = string.format('%.0f ', expiry) .. request.stamp .. ' ' .. request.fence_ttl .. ' ' .. channel
  redis.call('HSET', queue.tickets, request.owner, ticket)
  redis.call('PEXPIRE', queue.tickets, QUEUE_TTL)
  local sweeps = not queue.is_unfinished and (not is_new or score % NEW_WAITERS_PER_SWEEP == 0)
  if sweeps and not sweep_dead_tickets(queue) then
    retry_after = 0
  end
  local position = polls and redis.call('ZRANK', queue.order, request.owner) or WILL_BE_NOTIFIED
  return {retry_after, is_subscribed and 1 or 0, position}
end
local function acquire_permits(holders, queue, request, declared_limit)
  local RETRY_IF_TOO_HEAVY, SUBSCRIBED, NO_POSITION = 1000, 1, -1
  local recorded_limit, is_override = refresh_limit(holders)
  local limit = recorded_limit or declared_limit
  if limit ~= declared_limit and not is_override then
    return limit
  end
  if not recorded_limit then
    redis.call('HSET', holders.state, 'limit', limit)
    redis.call('PEXPIRE', holders.state, holders.grace)
    holders.has_changed = true
  end
  local weight = role_of(request.owner)
  local first_ticket = hand_over_permits(holders, queue, limit, request)
  local fits = not first_ticket and not queue.is_unfinished and holders.count + weight <= limit
  if fits or redis.call('ZSCORE', holders.key, request.owner) then
    add_holder(holders, request.owner, request.expiry)
    return nil
  end
  if weight > limit then
    return request.stamp and {RETRY_IF_TOO_HEAVY, SUBSCRIBED, NO_POSITION} or {RETRY_IF_TOO_HEAVY}
  end
  return reply_busy(queue, request, time_to_next_expiry(holders, first_ticket))
end
local function find_owner(holders_key, owner)
  local PENDING = 'p'
  local _, letter = role_of(owner)
  if letter ~= PENDING then
    return owner
  end
  local prefix = token_of(owner) .. '|'
  for _, member in ipairs(redis.call('ZRANGE', holders_key, '0', '-1')) do
    if string.find(member, prefix, 1, true) == 1 then
      return member
    end
  end
  return owner
end
local function numbers_of(member)
  local NUMBERED = 'n'
  local _, letter = role_of(member)
  return letter == NUMBERED and string.match(member, '\n([ %d]+)') or ''
end
local function with_numbers(owner, numbers)
  return string.gsub(owner, 'p|', 'n|', 1) .. '\n' .. numbers
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local function free_numbers(holders, count)
  local is_taken = {}
  for _, member in ipairs(redis.call('ZRANGE', holders.key, '0', '-1')) do
    for number in string.gmatch(numbers_of(member), '%d+') do
      is_taken[tonumber(number)] = true
    end
  end
  local free, candidate = {}, 0
  while #free < count do
    if not is_taken[candidate] then
      table.insert(free, candidate)
    end
    candidate = candidate + 1
  end
  return ' ' .. table.concat(free, ' ')
end
local function reply_with_numbers(holders, request)
  local numbers = numbers_of(request.owner)
  if numbers == '' then
    numbers = free_numbers(holders, role_of(request.owner))
    redis.call('ZADD', holders.key, request.expiry, with_numbers(request.owner, numbers))
    redis.call('ZREM', holders.key, request.owner)
  end
  return next_fence(holders) .. numbers
end
local owner, grace, limit, ttl, stamp, channel = unpack(ARGV)
if not owner then
  return nil
end
local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local is_waiting = redis.call('ZSCORE', queue.order, owner)
local request = permit_request(holders, is_waiting and owner or find_owner(holders.key, owner), ttl, stamp, channel)
local rejection = acquire_permits(holders, queue, request, tonumber(limit))
local reply = rejection or reply_with_numbers(holders, request)
close_holders(holders)
return reply
)lua"};

constinit const script semaphore_adopt{"60dbe0e91cdf19acd62e4c260cb5d27eaf556882",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function holds(holders_key, owner, now)
  for _, member in ipairs(members_of(owner)) do
    if (tonumber(redis.call('ZSCORE', holders_key, member)) or 0) < now then
      return false
    end
  end
  return true
end
local function extend_key(key, ttl)
  if redis.REDIS_VERSION_NUM and redis.call('PEXPIRE', key, ttl, 'GT') == 1 then
    return
  end
  redis.call('PEXPIRE', key, string.format('%.0f', math.max(redis.call('PTTL', key), ttl)))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function move_permits(holders, owner, successor, ttl)
  redis.call('ZREM', holders.key, successor)
  add_holder(holders, successor, holders.now + ttl)
  holders.count = holders.count - redis.call('ZREM', holders.key, unpack(members_of(owner)))
end
local function find_owner(holders_key, owner)
  local PENDING = 'p'
  local _, letter = role_of(owner)
  if letter ~= PENDING then
    return owner
  end
  local prefix = token_of(owner) .. '|'
  for _, member in ipairs(redis.call('ZRANGE', holders_key, '0', '-1')) do
    if string.find(member, prefix, 1, true) == 1 then
      return member
    end
  end
  return owner
end
local function numbers_of(member)
  local NUMBERED = 'n'
  local _, letter = role_of(member)
  return letter == NUMBERED and string.match(member, '\n([ %d]+)') or ''
end
local function with_numbers(owner, numbers)
  return string.gsub(owner, 'p|', 'n|', 1) .. '\n' .. numbers
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local grace, ttl = ARGV[3], ARGV[4]
local holders = open_holders(KEYS[1], KEYS[2], grace)
local offer, adopter = find_owner(holders.key, ARGV[1]), find_owner(holders.key, ARGV[2])
local is_repeated = holds(holders.key, adopter, holders.now)
local numbers = numbers_of(is_repeated and adopter or offer)
if not (is_repeated or holds(holders.key, offer, holders.now)) then
  return 0
end
extend_key(holders.key, '1')
if not is_repeated then
  move_permits(holders, offer, numbers == '' and adopter or with_numbers(adopter, numbers), ttl)
end
local reply = numbers == '' and 'OK' or next_fence(holders) .. numbers
refresh_limit(holders)
close_holders(holders)
return reply
)lua"};

constinit const script semaphore_release{"7dfe1c4359da4d46952c17defbf26954b570a021",
R"lua(local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function find_owner(holders_key, owner)
  local PENDING = 'p'
  local _, letter = role_of(owner)
  if letter ~= PENDING then
    return owner
  end
  local prefix = token_of(owner) .. '|'
  for _, member in ipairs(redis.call('ZRANGE', holders_key, '0', '-1')) do
    if string.find(member, prefix, 1, true) == 1 then
      return member
    end
  end
  return owner
end
local function state_expires_soon(state_key, grace)
  return redis.call('PTTL', state_key) <= 2 * grace
end
local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace, declared_limit = unpack(ARGV)
local result = math.min(redis.call('ZREM', holders_key, unpack(members_of(find_owner(holders_key, owner)))), 1)
if result == 0 then
  withdraw(queue_key, tickets_key, owner)
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] and state_expires_soon(state_key, grace) then
  return result
end
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function hand_over_permits(holders, queue, limit, request)
  while holders.count < limit do
    local ticket = next_to_admit(queue, request)
    if not ticket then
      return nil
    end
    local weight = role_of(ticket.owner)
    if weight <= limit then
      if holders.count + weight > limit then
        return ticket
      end
      add_holder(holders, ticket.owner, ticket.expiry)
      notify(ticket, ticket.stamp, '')
      queue.budget = queue.budget - (weight - 1)
    end
    remove_ticket(queue, ticket)
  end
end
local holders = open_holders(holders_key, state_key, grace)
holders.has_changed = result == 1
local queue = open_queue(queue_key, tickets_key, holders.now, front)
hand_over_permits(holders, queue, refresh_limit(holders) or tonumber(declared_limit))
close_holders(holders)
return queue.is_unfinished and {result, 'unfinished'} or result
)lua"};

constinit const script semaphore_set_limit{"d9920addd2ab005feb53694ae43100617bfd1346",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function refresh_limit(holders)
  local DAY = 86400000
  local recorded = redis.call('HGET', holders.state, 'limit')
  if not recorded or string.sub(recorded, -1) ~= '*' then
    return tonumber(recorded), false
  end
  holders.grace, holders.has_changed = math.max(holders.grace, DAY), true
  return tonumber(string.sub(recorded, 1, -2)), true
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function hand_over_permits(holders, queue, limit, request)
  while holders.count < limit do
    local ticket = next_to_admit(queue, request)
    if not ticket then
      return nil
    end
    local weight = role_of(ticket.owner)
    if weight <= limit then
      if holders.count + weight > limit then
        return ticket
      end
      add_holder(holders, ticket.owner, ticket.expiry)
      notify(ticket, ticket.stamp, '')
      queue.budget = queue.budget - (weight - 1)
    end
    remove_ticket(queue, ticket)
  end
end
local new_limit, grace = unpack(ARGV)
local holders = open_holders(KEYS[1], KEYS[4], grace)
redis.call('HSET', holders.state, 'limit', new_limit .. '*')
local limit = refresh_limit(holders)
hand_over_permits(holders, open_queue(KEYS[2], KEYS[3], holders.now), limit)
close_holders(holders)
return 1
)lua"};

constinit const script shared_acquire{"3778caf1bffc7040c3b3183d90f4a24e33668892",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function permit_request(holders, owner, ttl, stamp, channel)
  return {
    owner = owner, ttl = ttl, stamp = stamp, channel = channel, expiry = holders.now + ttl,
    fence_ttl = stamp and string.format('%.0f', ttl + holders.grace),
  }
end
local function time_to_next_expiry(holders, first_ticket)
  local WITHOUT_HOLDERS = 1000
  local lease_expiry = holders.first_expiry or holders.now + WITHOUT_HOLDERS
  return math.max(math.min(lease_expiry, first_ticket and first_ticket.expiry or math.huge) - holders.now, 1)
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local READER, WRITER, UPGRADE = 'r', 'w', 'u'
local MODE_POSITION = 34
local function mode_of(owner)
  return string.sub(owner, MODE_POSITION, MODE_POSITION)
end
local function in_mode(owner, mode)
  return string.sub(owner, 1, MODE_POSITION - 1) .. mode .. string.sub(owner, MODE_POSITION + 1)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local function holds_as(holders, owner, mode)
  return holders.count > 0 and redis.call('ZSCORE', holders.key, in_mode(owner, mode))
end
local function current_fence(holders)
  return holders.fence or redis.call('HGET', holders.state, 'fence') or next_fence(holders)
end
local function change_mode(holders, owner, old_mode, new_mode)
  holders.first = in_mode(owner, new_mode)
  redis.call('ZADD', holders.key, holds_as(holders, owner, old_mode), holders.first)
  redis.call('ZREM', holders.key, in_mode(owner, old_mode))
  next_fence(holders)
end
local function admit(holders, owner, expiry)
  local mode = mode_of(owner)
  if mode == UPGRADE and holders.count == 1 then
    change_mode(holders, owner, READER, WRITER)
  elseif holders.count == 0 then
    add_holder(holders, owner, expiry)
    holders.first = owner
    next_fence(holders)
  elseif mode == READER and mode_of(holders.first) == READER then
    add_holder(holders, owner, expiry)
  else
    return false
  end
  return true
end
local function hand_over_shared(holders, queue, request)
  local ticket = next_to_admit(queue, request)
  while ticket do
    local is_orphaned_upgrade = mode_of(ticket.owner) == UPGRADE and not holds_as(holders, ticket.owner, READER)
    if not is_orphaned_upgrade then
      if not admit(holders, ticket.owner, ticket.expiry) then
        return ticket
      end
      notify(ticket, ticket.stamp, current_fence(holders))
    end
    remove_ticket(queue, ticket)
    if not request and mode_of(ticket.owner) == WRITER then
      return nil
    end
    ticket = next_to_admit(queue, request)
  end
end
local function sweep_dead_tickets(queue)
  local SAMPLE_SIZE, GRACE_AFTER_EXPIRY, MIN_TTL_WITHOUT_SUBSCRIBER = '3', 9000, 5000
  while queue.budget > 0 do
    local budget_before = queue.budget
    local sample = redis.call('HRANDFIELD', queue.tickets, SAMPLE_SIZE, 'WITHVALUES')
    for i = 1, #sample, 2 do
      local ticket = parse_ticket(sample[i], sample[i + 1], queue.now)
      if ticket.time_left < -GRACE_AFTER_EXPIRY
        or (ticket.time_left < MIN_TTL_WITHOUT_SUBSCRIBER and not may_be_listening(ticket.channel)) then
        remove_ticket(queue, ticket)
      end
    end
    if queue.budget == budget_before then
      return true
    end
  end
  return false
end
local function reply_busy(queue, request, retry_after)
  local MAX_TICKET_TTL, MAX_POLLING_TICKET_TTL, QUEUE_TTL = 10000, 1000, '10000'
  local NEW_WAITERS_PER_SWEEP, WILL_BE_NOTIFIED = 64, -1
  if queue.is_unfinished then
    retry_after = 'unfinished'
  end
  if not request.stamp then
    return {retry_after}
  end
  local edge = request.goes_first and '0' or '-1'
  local neighbor = redis.call('ZRANGE', queue.order, edge, edge, 'WITHSCORES')[2] or 0
  local score = neighbor + (request.goes_first and -1 or 1)
  local is_new = redis.call('ZADD', queue.order, 'NX', string.format('%.0f', score), request.owner) == 1
  redis.call('PEXPIRE', queue.order, QUEUE_TTL)
  local is_subscribed = request.channel ~= '' and redis.pcall('PUBSUB', 'NUMSUB', request.channel)[2] ~= 0
  local polls = request.must_poll or not is_subscribed
  local expiry = queue.now + math.min(request.ttl, polls and MAX_POLLING_TICKET_TTL or MAX_TICKET_TTL)
  local channel = polls and '' or request.channel
  local ticket = string.format('%.0f ', expiry) .. request.stamp .. ' ' .. request.fence_ttl .. ' ' .. channel
  redis.call('HSET', queue.tickets, request.owner, ticket)
  redis.call('PEXPIRE', queue.tickets, QUEUE_TTL)
  local sweeps = not queue.is_unfinished and (not is_new or score % NEW_WAITERS_PER_SWEEP == 0)
  if sweeps and not sweep_dead_tickets(queue) then
    retry_after = 0
  end
  local position = polls and redis.call('ZRANK', queue.order, request.owner) or WILL_BE_NOTIFIED
  return {retry_after, is_subscribed and 1 or 0, position}
end
local function acquire(holders, queue, request)
  local first_ticket = hand_over_shared(holders, queue, request)
  for _, mode in ipairs({READER, WRITER}) do
    if holds_as(holders, request.owner, mode) then
      add_holder(holders, in_mode(request.owner, mode), request.expiry)
      return current_fence(holders)
    end
  end
  if not first_ticket and not queue.is_unfinished and admit(holders, request.owner, request.expiry) then
    return current_fence(holders)
  end
  return reply_busy(queue, request, time_to_next_expiry(holders, first_ticket))
end
local owner, grace, ttl, stamp, channel = unpack(ARGV)
if not owner then
  return nil
end
local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local reply = acquire(holders, queue, permit_request(holders, owner, ttl, stamp, channel))
close_holders(holders)
return reply
)lua"};

constinit const script shared_downgrade{"7275284058199a114ebf739fedb0690851e333e3",
R"lua(local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local READER, WRITER, UPGRADE = 'r', 'w', 'u'
local MODE_POSITION = 34
local function mode_of(owner)
  return string.sub(owner, MODE_POSITION, MODE_POSITION)
end
local function in_mode(owner, mode)
  return string.sub(owner, 1, MODE_POSITION - 1) .. mode .. string.sub(owner, MODE_POSITION + 1)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local function holds_as(holders, owner, mode)
  return holders.count > 0 and redis.call('ZSCORE', holders.key, in_mode(owner, mode))
end
local function current_fence(holders)
  return holders.fence or redis.call('HGET', holders.state, 'fence') or next_fence(holders)
end
local function change_mode(holders, owner, old_mode, new_mode)
  holders.first = in_mode(owner, new_mode)
  redis.call('ZADD', holders.key, holds_as(holders, owner, old_mode), holders.first)
  redis.call('ZREM', holders.key, in_mode(owner, old_mode))
  next_fence(holders)
end
local function admit(holders, owner, expiry)
  local mode = mode_of(owner)
  if mode == UPGRADE and holders.count == 1 then
    change_mode(holders, owner, READER, WRITER)
  elseif holders.count == 0 then
    add_holder(holders, owner, expiry)
    holders.first = owner
    next_fence(holders)
  elseif mode == READER and mode_of(holders.first) == READER then
    add_holder(holders, owner, expiry)
  else
    return false
  end
  return true
end
local function hand_over_shared(holders, queue, request)
  local ticket = next_to_admit(queue, request)
  while ticket do
    local is_orphaned_upgrade = mode_of(ticket.owner) == UPGRADE and not holds_as(holders, ticket.owner, READER)
    if not is_orphaned_upgrade then
      if not admit(holders, ticket.owner, ticket.expiry) then
        return ticket
      end
      notify(ticket, ticket.stamp, current_fence(holders))
    end
    remove_ticket(queue, ticket)
    if not request and mode_of(ticket.owner) == WRITER then
      return nil
    end
    ticket = next_to_admit(queue, request)
  end
end
local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace = unpack(ARGV)
withdraw(queue_key, tickets_key, owner)
local holders = open_holders(holders_key, state_key, grace)
if holds_as(holders, owner, WRITER) then
  change_mode(holders, owner, WRITER, READER)
end
hand_over_shared(holders, open_queue(queue_key, tickets_key, holders.now))
local reply = holds_as(holders, owner, READER) and current_fence(holders) or -1
close_holders(holders)
return reply
)lua"};

constinit const script shared_release{"3e7e828884d620ffcdfacf4d9107c865664462e3",
R"lua(local READER, WRITER, UPGRADE = 'r', 'w', 'u'
local MODE_POSITION = 34
local function mode_of(owner)
  return string.sub(owner, MODE_POSITION, MODE_POSITION)
end
local function in_mode(owner, mode)
  return string.sub(owner, 1, MODE_POSITION - 1) .. mode .. string.sub(owner, MODE_POSITION + 1)
end
local function state_expires_soon(state_key, grace)
  return redis.call('PTTL', state_key) <= 2 * grace
end
local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace = unpack(ARGV)
local result = math.min(redis.call('ZREM', holders_key, in_mode(owner, READER), in_mode(owner, WRITER)), 1)
if result == 0 then
  withdraw(queue_key, tickets_key, owner)
end
local front = redis.call('ZRANGE', queue_key, '0', '1')
if not front[1] and state_expires_soon(state_key, grace) then
  return result
end
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local function holds_as(holders, owner, mode)
  return holders.count > 0 and redis.call('ZSCORE', holders.key, in_mode(owner, mode))
end
local function current_fence(holders)
  return holders.fence or redis.call('HGET', holders.state, 'fence') or next_fence(holders)
end
local function change_mode(holders, owner, old_mode, new_mode)
  holders.first = in_mode(owner, new_mode)
  redis.call('ZADD', holders.key, holds_as(holders, owner, old_mode), holders.first)
  redis.call('ZREM', holders.key, in_mode(owner, old_mode))
  next_fence(holders)
end
local function admit(holders, owner, expiry)
  local mode = mode_of(owner)
  if mode == UPGRADE and holders.count == 1 then
    change_mode(holders, owner, READER, WRITER)
  elseif holders.count == 0 then
    add_holder(holders, owner, expiry)
    holders.first = owner
    next_fence(holders)
  elseif mode == READER and mode_of(holders.first) == READER then
    add_holder(holders, owner, expiry)
  else
    return false
  end
  return true
end
local function hand_over_shared(holders, queue, request)
  local ticket = next_to_admit(queue, request)
  while ticket do
    local is_orphaned_upgrade = mode_of(ticket.owner) == UPGRADE and not holds_as(holders, ticket.owner, READER)
    if not is_orphaned_upgrade then
      if not admit(holders, ticket.owner, ticket.expiry) then
        return ticket
      end
      notify(ticket, ticket.stamp, current_fence(holders))
    end
    remove_ticket(queue, ticket)
    if not request and mode_of(ticket.owner) == WRITER then
      return nil
    end
    ticket = next_to_admit(queue, request)
  end
end
local holders = open_holders(holders_key, state_key, grace)
holders.has_changed = result == 1
local queue = open_queue(queue_key, tickets_key, holders.now, front)
hand_over_shared(holders, queue)
close_holders(holders)
return queue.is_unfinished and {result, 'unfinished'} or result
)lua"};

constinit const script shared_upgrade{"d9c68434b33e815f3d545e562aab502baf633c4d",
R"lua(local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
local function open_holders(holders_key, state_key, grace)
  local now = server_time()
  local first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  if first[1] and tonumber(first[2]) < now then
    redis.call('ZREMRANGEBYSCORE', holders_key, '-inf', string.format('(%.0f', now))
    first = redis.call('ZRANGE', holders_key, '0', '0', 'WITHSCORES')
  end
  return {
    key = holders_key, state = state_key, grace = grace, now = now, has_changed = false,
    count = first[1] and redis.call('ZCARD', holders_key) or 0, first = first[1], first_expiry = first[2],
  }
end
local function close_holders(holders)
  if not holders.has_changed then
    return
  end
  if holders.count > 0 and not holders.last_expiry then
    holders.last_expiry = redis.call('ZRANGE', holders.key, '-1', '-1', 'WITHSCORES')[2]
    redis.call('PEXPIRE', holders.key, string.format('%.0f', math.max(holders.last_expiry - holders.now, 1)))
  end
  local time_left = (holders.last_expiry or holders.now) - holders.now
  redis.call('PEXPIRE', holders.state, string.format('%.0f', time_left + holders.grace))
end
local function permit_request(holders, owner, ttl, stamp, channel)
  return {
    owner = owner, ttl = ttl, stamp = stamp, channel = channel, expiry = holders.now + ttl,
    fence_ttl = stamp and string.format('%.0f', ttl + holders.grace),
  }
end
local function time_to_next_expiry(holders, first_ticket)
  local WITHOUT_HOLDERS = 1000
  local lease_expiry = holders.first_expiry or holders.now + WITHOUT_HOLDERS
  return math.max(math.min(lease_expiry, first_ticket and first_ticket.expiry or math.huge) - holders.now, 1)
end
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end
local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
local function add_holder(holders, owner, expiry)
  local is_first, ttl = holders.count == 0, expiry - holders.now
  for _, member in ipairs(members_of(owner)) do
    holders.count = holders.count + redis.call('ZADD', holders.key, 'GT', expiry, member)
  end
  if is_first or redis.call('PTTL', holders.key) < ttl then
    redis.call('PEXPIRE', holders.key, string.format('%.0f', ttl))
    holders.last_expiry = expiry
  end
  holders.first_expiry = math.min(holders.first_expiry or expiry, expiry)
  holders.has_changed = true
end
local READER, WRITER, UPGRADE = 'r', 'w', 'u'
local MODE_POSITION = 34
local function mode_of(owner)
  return string.sub(owner, MODE_POSITION, MODE_POSITION)
end
local function in_mode(owner, mode)
  return string.sub(owner, 1, MODE_POSITION - 1) .. mode .. string.sub(owner, MODE_POSITION + 1)
end
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end
local function may_be_listening(channel)
  if channel == '' or redis.pcall('PUBSUB', 'NUMSUB', channel)[2] ~= 0 then
    return true
  end
  local node = string.match(channel, '@(.*)')
  return node and node ~= redis.pcall('CLUSTER', 'MYID')
end
local function remove_ticket(queue, ticket)
  redis.call('HDEL', queue.tickets, ticket.owner)
  redis.call('ZREM', queue.order, ticket.owner)
  queue.budget = queue.budget - 1
  queue.is_empty, queue.front = ticket.is_last, nil
end
local function first_waiter(queue, caller)
  while not queue.is_empty do
    local front = queue.front or redis.call('ZRANGE', queue.order, '0', '1')
    if not front[1] then
      return nil
    end
    local ticket = parse_ticket(front[1], redis.call('HGET', queue.tickets, front[1]), queue.now)
    ticket.is_last = not front[2]
    if ticket.owner == caller or (ticket.time_left > 0 and may_be_listening(ticket.channel)) then
      return ticket
    end
    if queue.budget <= 0 then
      queue.is_unfinished = true
      return nil
    end
    remove_ticket(queue, ticket)
  end
end
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
local RETRY_STAMP = '0'
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')
    return nil
  end
  return ticket
end
local function next_fence(holders)
  local START_OF_2012, FENCES_PER_MILLISECOND = 1325376000000, 4096
  local last = redis.call('HGET', holders.state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (holders.now - START_OF_2012) * FENCES_PER_MILLISECOND))
  redis.call('HSET', holders.state, 'fence', fence)
  holders.fence, holders.has_changed = fence, true
  return fence
end
local function holds_as(holders, owner, mode)
  return holders.count > 0 and redis.call('ZSCORE', holders.key, in_mode(owner, mode))
end
local function current_fence(holders)
  return holders.fence or redis.call('HGET', holders.state, 'fence') or next_fence(holders)
end
local function change_mode(holders, owner, old_mode, new_mode)
  holders.first = in_mode(owner, new_mode)
  redis.call('ZADD', holders.key, holds_as(holders, owner, old_mode), holders.first)
  redis.call('ZREM', holders.key, in_mode(owner, old_mode))
  next_fence(holders)
end
local function admit(holders, owner, expiry)
  local mode = mode_of(owner)
  if mode == UPGRADE and holders.count == 1 then
    change_mode(holders, owner, READER, WRITER)
  elseif holders.count == 0 then
    add_holder(holders, owner, expiry)
    holders.first = owner
    next_fence(holders)
  elseif mode == READER and mode_of(holders.first) == READER then
    add_holder(holders, owner, expiry)
  else
    return false
  end
  return true
end
local function hand_over_shared(holders, queue, request)
  local ticket = next_to_admit(queue, request)
  while ticket do
    local is_orphaned_upgrade = mode_of(ticket.owner) == UPGRADE and not holds_as(holders, ticket.owner, READER)
    if not is_orphaned_upgrade then
      if not admit(holders, ticket.owner, ticket.expiry) then
        return ticket
      end
      notify(ticket, ticket.stamp, current_fence(holders))
    end
    remove_ticket(queue, ticket)
    if not request and mode_of(ticket.owner) == WRITER then
      return nil
    end
    ticket = next_to_admit(queue, request)
  end
end
local function sweep_dead_tickets(queue)
  local SAMPLE_SIZE, GRACE_AFTER_EXPIRY, MIN_TTL_WITHOUT_SUBSCRIBER = '3', 9000, 5000
  while queue.budget > 0 do
    local budget_before = queue.budget
    local sample = redis.call('HRANDFIELD', queue.tickets, SAMPLE_SIZE, 'WITHVALUES')
    for i = 1, #sample, 2 do
      local ticket = parse_ticket(sample[i], sample[i + 1], queue.now)
      if ticket.time_left < -GRACE_AFTER_EXPIRY
        or (ticket.time_left < MIN_TTL_WITHOUT_SUBSCRIBER and not may_be_listening(ticket.channel)) then
        remove_ticket(queue, ticket)
      end
    end
    if queue.budget == budget_before then
      return true
    end
  end
  return false
end
local function reply_busy(queue, request, retry_after)
  local MAX_TICKET_TTL, MAX_POLLING_TICKET_TTL, QUEUE_TTL = 10000, 1000, '10000'
  local NEW_WAITERS_PER_SWEEP, WILL_BE_NOTIFIED = 64, -1
  if queue.is_unfinished then
    retry_after = 'unfinished'
  end
  if not request.stamp then
    return {retry_after}
  end
  local edge = request.goes_first and '0' or '-1'
  local neighbor = redis.call('ZRANGE', queue.order, edge, edge, 'WITHSCORES')[2] or 0
  local score = neighbor + (request.goes_first and -1 or 1)
  local is_new = redis.call('ZADD', queue.order, 'NX', string.format('%.0f', score), request.owner) == 1
  redis.call('PEXPIRE', queue.order, QUEUE_TTL)
  local is_subscribed = request.channel ~= '' and redis.pcall('PUBSUB', 'NUMSUB', request.channel)[2] ~= 0
  local polls = request.must_poll or not is_subscribed
  local expiry = queue.now + math.min(request.ttl, polls and MAX_POLLING_TICKET_TTL or MAX_TICKET_TTL)
  local channel = polls and '' or request.channel
  local ticket = string.format('%.0f ', expiry) .. request.stamp .. ' ' .. request.fence_ttl .. ' ' .. channel
  redis.call('HSET', queue.tickets, request.owner, ticket)
  redis.call('PEXPIRE', queue.tickets, QUEUE_TTL)
  local sweeps = not queue.is_unfinished and (not is_new or score % NEW_WAITERS_PER_SWEEP == 0)
  if sweeps and not sweep_dead_tickets(queue) then
    retry_after = 0
  end
  local position = polls and redis.call('ZRANK', queue.order, request.owner) or WILL_BE_NOTIFIED
  return {retry_after, is_subscribed and 1 or 0, position}
end
local function upgrade(holders, queue, request)
  local first_ticket = hand_over_shared(holders, queue, request)
  if holds_as(holders, request.owner, WRITER) then
    return current_fence(holders)
  elseif not holds_as(holders, request.owner, READER) then
    return -1
  elseif first_ticket and first_ticket.owner ~= request.owner and mode_of(first_ticket.owner) == UPGRADE then
    return 0
  elseif admit(holders, request.owner) then
    return current_fence(holders)
  end
  request.goes_first = true
  return reply_busy(queue, request, time_to_next_expiry(holders))
end
local owner, grace, ttl, stamp, channel = unpack(ARGV)
local holders = open_holders(KEYS[1], KEYS[4], grace)
local queue = open_queue(KEYS[2], KEYS[3], holders.now)
local reply = upgrade(holders, queue, permit_request(holders, owner, ttl, stamp, channel))
close_holders(holders)
return reply
)lua"};

}  // namespace tranca::inline TRANCA_ABI::managed::detail::scripts
