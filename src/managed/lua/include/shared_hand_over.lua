-- The holders of a shared_mutex are either all readers or a single writer, so `holders.first` tells its mode.
--- @include add_holder
--- @include mode
--- @include next_to_admit
--- @include permit_fence

-- Returns the expiry of the owner's lease if it holds the lock in this mode.
local function holds_as(holders, owner, mode)
  return holders.count > 0 and redis.call('ZSCORE', holders.key, in_mode(owner, mode))
end

-- Readers whose leases overlap share one fencing token.
local function current_fence(holders)
  return holders.fence or redis.call('HGET', holders.state, 'fence') or next_fence(holders)
end

-- Turns the only holder from a reader into the writer or back, and keeps its expiry.
local function change_mode(holders, owner, old_mode, new_mode)
  holders.first = in_mode(owner, new_mode)
  redis.call('ZADD', holders.key, holds_as(holders, owner, old_mode), holders.first)
  redis.call('ZREM', holders.key, in_mode(owner, old_mode))
  next_fence(holders)
end

-- Grants the lock in the owner's mode, and returns false if the other holders do not allow that.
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

-- Admits the waiters in FIFO order, and returns the ticket of the first one that must keep waiting.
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
      return nil  -- Nobody can join a writer.
    end
    ticket = next_to_admit(queue, request)
  end
end
