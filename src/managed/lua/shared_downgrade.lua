-- Turns the writer into a reader or withdraws a waiting upgrade, and then serves the waiters.
--
-- Keys:       holders, queue, tickets, state
-- Arguments:  owner with the role 'u', grace period of the state
-- Returns:    the reader's fencing token as a string, or -1 if the lease is gone
--- @include withdraw
--- @include holders
--- @include shared_hand_over

local holders_key, queue_key, tickets_key, state_key = unpack(KEYS)
local owner, grace = unpack(ARGV)

withdraw(queue_key, tickets_key, owner)
local holders = open_holders(holders_key, state_key, grace)
if holds_as(holders, owner, WRITER) then
  change_mode(holders, owner, WRITER, READER)
end
hand_over_shared(holders, open_queue(queue_key, tickets_key, holders.now))
local reply = holds_as(holders, owner, READER) and current_fence(holders) or -1
close_holders(holders)
return reply
