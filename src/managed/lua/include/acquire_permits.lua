--- @include limit
--- @include permit_request
--- @include semaphore_hand_over
--- @include reply_busy

-- Serves the waiters and then the request. Returns nil if the caller holds its permits, and otherwise the reply.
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
  if weight > limit then  -- The caller waits outside the queue until the limit is raised.
    return request.stamp and {RETRY_IF_TOO_HEAVY, SUBSCRIBED, NO_POSITION} or {RETRY_IF_TOO_HEAVY}
  end
  return reply_busy(queue, request, time_to_next_expiry(holders, first_ticket))
end
