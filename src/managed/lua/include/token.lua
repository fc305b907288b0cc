-- Returns the owner token with which an owner string begins.
local function token_of(owner)
  local TOKEN_SIZE = 32
  return string.sub(owner, 1, TOKEN_SIZE)
end
