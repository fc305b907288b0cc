--- @include queue

-- Removes dead tickets from anywhere in the queue, for as long as random samples contain some. The thresholds are
-- generous because a waiter may only be late or reconnecting. Returns false if the budget was used up first.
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

-- Writes or renews the caller's ticket if it wants to wait, and returns the busy reply that README.md describes.
-- `request` has the fields owner, ttl and fence_ttl, and for a waiter also stamp and channel. Two are optional:
--   must_poll    the holder will not send a notification
--   goes_first   the waiter joins at the front of the queue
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
