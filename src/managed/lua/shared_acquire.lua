-- Acquires a shared_mutex as a reader or writer, or queues for it. Repeating the request keeps the caller's position or
-- returns its grant.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner, grace period of the state, TTL, and for a waiter its stamp and channel.
--             Without arguments, the script is only loaded.
-- Returns:    the fencing token as a string, or a busy reply
--- @include holders
--- @include permit_request
--- @include shared_hand_over
--- @include reply_busy

local function acquire(holders, queue, request)
  local first_ticket = hand_over_shared(holders, queue, request)
  for _, mode in ipairs({READER, WRITER}) do  -- A delayed request may arrive after an upgrade or downgrade.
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
