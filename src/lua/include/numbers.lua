--- @include members

-- Returns the permit numbers in a member as a string such as " 0 3", which is empty if it has none. tranca 1.0 keeps
-- the numbers in the state key instead, so the result is false for a holder of that version if that key was lost.
local function numbers_of(holders, member)
  local NUMBERED = 'n'
  local _, letter = role_of(member)
  if letter ~= NUMBERED then
    return ''
  end
  local line_feed = string.find(member, '\n', 1, true)
  return line_feed and string.match(member, '^\n([ %d]+)', line_feed)
    or redis.call('HGET', holders.state, token_of(member))
end

-- Turns a pending owner string into the one that records these numbers.
local function with_numbers(owner, numbers)
  return string.gsub(owner, 'p|', 'n|', 1) .. '\n' .. numbers
end
