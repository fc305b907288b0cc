--- @include members

-- The owner string of numbered permits has the role letter 'p' (pending) until its numbers are assigned. A client that
-- has not seen them still uses that form. This returns the form that is stored, or `owner` if there is no other.
local function find_owner(holders_key, owner)
  local PENDING = 'p'
  local _, letter = role_of(owner)
  if letter ~= PENDING then
    return owner
  end
  local prefix = token_of(owner) .. '|'
  for _, member in ipairs(redis.call('ZRANGE', holders_key, '0', '-1')) do
    if string.find(member, prefix, 1, true) == 1 then
      return member
    end
  end
  return owner
end
