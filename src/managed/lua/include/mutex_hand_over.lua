--- @include first_waiter
--- @include mutex_fence
--- @include reserved

-- Gives a free mutex to the first live waiter, whose ticket becomes its lease and keeps its expiry. Returns the new
-- value of the key, or nil if the mutex is still free because nobody waits ahead of `caller`.
local function hand_over_mutex(lock, fences, queue, caller)
  local RESERVATION_TTL = '4000'  -- Every live waiter repeats its request within 3 s.
  local ticket = first_waiter(queue, caller)
  if queue.is_unfinished then
    redis.call('SET', lock, RESERVED, 'PX', RESERVATION_TTL)
    return RESERVED
  end
  if not ticket then
    return nil
  end
  remove_ticket(queue, ticket)  -- At maxmemory, SET would fail as the first write.
  if ticket.owner == caller then
    return nil
  end
  redis.call('SET', lock, ticket.owner, 'PXAT', ticket.expiry)
  if ticket.channel ~= '' then
    -- A waiter that is notified without a fencing token repeats its request, and then gets the error itself.
    local succeeded, fence = pcall(next_fence_id, fences, ticket.fence_ttl)
    notify(ticket, ticket.stamp, succeeded and fence or '')
  end
  return ticket.owner
end
