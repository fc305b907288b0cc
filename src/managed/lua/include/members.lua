-- A semaphore or shared_mutex is a sorted set with one member per permit, scored by its expiry. The first member of a
-- holder is its owner string, "<token>|<role>|<label>", and the others are "<token>#2" and so on.
--- @include token

-- Returns the two parts of an owner's role: the number of permits, and a letter that is empty for plain permits.
local function role_of(owner)
  local ROLE_POSITION = 33
  local weight, letter = string.match(owner, '^|(%d*)(%a*)|', ROLE_POSITION)
  return tonumber(weight) or 1, letter
end

local function members_of(owner)
  local members, weight = {owner}, role_of(owner)
  for permit = 2, weight do
    members[permit] = token_of(owner) .. '#' .. permit
  end
  return members
end
