--- @include first_waiter

-- A notification with this stamp grants nothing, and only makes the waiter repeat its request.
local RETRY_STAMP = '0'

-- Like first_waiter(), for handovers that serve many waiters. `request` is the acquire request that is running, if any.
local function next_to_admit(queue, request)
  local ticket = first_waiter(queue, request and request.owner)
  if ticket and request and ticket.owner == request.owner then
    ticket.expiry, ticket.channel = request.expiry, ''  -- The caller learns the result from the reply.
  end
  if ticket and queue.budget <= 0 then
    queue.is_unfinished = true
    notify(ticket, RETRY_STAMP, '')  -- This waiter continues the handover even if the caller does not.
    return nil
  end
  return ticket
end
