-- Turns a reader into the writer, or queues it at the front until the other readers have left. Only one upgrade may
-- wait, because two would wait for each other.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner with the role 'u', grace period of the state, TTL, and for a waiter its stamp and channel
-- Returns:    the fencing token as a string, -1 if the lease is gone, 0 if another upgrade waits, or a busy reply
--- @include holders
--- @include permit_request
--- @include shared_hand_over
--- @include reply_busy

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
