-- Takes over permits that were offered by hand_off(), with their numbers. Repeating the request returns the grant.
--
-- Keys:       holders, state
-- Arguments:  owner of the offer, new owner, grace period of the state, TTL
-- Returns:    OK, "<fencing token> <number>..." for numbered permits, or 0 if the offer is gone
--- @include holders
--- @include holds
--- @include extend_key
--- @include limit
--- @include move_permits
--- @include find_owner
--- @include numbers
--- @include permit_fence

local grace, ttl = ARGV[3], ARGV[4]
local holders = open_holders(KEYS[1], KEYS[2], grace)
local offer, adopter = find_owner(holders.key, ARGV[1]), find_owner(holders.key, ARGV[2])

local is_repeated = holds(holders.key, adopter, holders.now)
local numbers = numbers_of(is_repeated and adopter or offer)
if not (is_repeated or holds(holders.key, offer, holders.now)) then
  return 0
end
extend_key(holders.key, '1')  -- This no-op write lets the following ones succeed at maxmemory.
if not is_repeated then
  move_permits(holders, offer, numbers == '' and adopter or with_numbers(adopter, numbers), ttl)
end
local reply = numbers == '' and 'OK' or next_fence(holders) .. numbers
refresh_limit(holders)
close_holders(holders)
return reply
