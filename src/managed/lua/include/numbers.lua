--- @include members

-- Returns the permit numbers in a member as a string such as " 0 3", which is empty if it has none.
local function numbers_of(member)
  local NUMBERED = 'n'
  local _, letter = role_of(member)
  return letter == NUMBERED and string.match(member, '\n([ %d]+)') or ''
end

-- Turns a pending owner string into the one that records these numbers.
local function with_numbers(owner, numbers)
  return string.gsub(owner, 'p|', 'n|', 1) .. '\n' .. numbers
end
