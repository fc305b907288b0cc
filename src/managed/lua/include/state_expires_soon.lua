-- Returns whether a release can leave the expiry of the state as it is. That is the case unless a long lease ends early.
local function state_expires_soon(state_key, grace)
  return redis.call('PTTL', state_key) <= 2 * grace
end
