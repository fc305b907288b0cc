--- @include add_holder
--- @include next_to_admit

-- Gives the free permits to the waiters in FIFO order. If some stay free, returns the ticket that blocks them, if any.
local function hand_over_permits(holders, queue, limit, request)
  while holders.count < limit do
    local ticket = next_to_admit(queue, request)
    if not ticket then
      return nil
    end
    local weight = role_of(ticket.owner)
    if weight <= limit then  -- Otherwise it can never fit, and is dropped so that it does not block the queue.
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
