-- The FIFO queue of waiters consists of a sorted set with their order, and a hash with the ticket of each waiter.
-- A ticket is "<expiry> <stamp> <TTL of the fences key> <channel>". If either key is lost, the waiters restore it.

-- Returns a table that tracks the queue while the script runs. Each ticket that is served or removed consumes some of
-- `budget`, so that a long queue cannot stall the server. A handover that runs out of budget is continued by the next
-- request. `front` is the first two owners, if the caller has already read them.
local function open_queue(queue_key, tickets_key, now, front)
  local MAX_TICKETS_PER_RUN = 100
  return {
    order = queue_key, tickets = tickets_key, now = now, front = front,
    budget = MAX_TICKETS_PER_RUN, is_unfinished = false, is_empty = false,
  }
end

-- Returns a ticket as a table. One that is missing or malformed counts as expired long ago, and so does one that lasts
-- implausibly long, because it was written before the server's clock was set back.
local function parse_ticket(owner, text, now)
  local MAX_PLAUSIBLE_TTL = 15000
  local expiry, stamp, fence_ttl, channel = string.match(text or '', '^(%d+) (%d+) (%d+) ([^ ]*)')
  local time_left = (expiry or 0) - now
  return {
    owner = owner, expiry = expiry, stamp = stamp, fence_ttl = fence_ttl, channel = channel,
    time_left = time_left <= MAX_PLAUSIBLE_TTL and time_left or -math.huge,
  }
end

-- Returns false only if the waiter's subscription is certainly gone. An empty channel means that the waiter polls.
-- A Cluster node counts only its own subscribers, so it cannot judge a channel that names another node.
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
