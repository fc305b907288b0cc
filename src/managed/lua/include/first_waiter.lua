--- @include queue
--- @include token

-- Removes dead tickets from the front of the queue, and returns the first live one. The ticket of `caller`, the owner
-- that runs this script, always counts as live. Returns nil if the queue is empty or the budget is used up.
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

-- Tells a waiter that it holds the lock. The grant stands even if PUBLISH fails, because the waiter also polls.
local function notify(ticket, stamp, fence)
  if ticket.channel ~= '' then
    redis.pcall('PUBLISH', ticket.channel, token_of(ticket.owner) .. ' ' .. stamp .. ' ' .. fence)
  end
end
