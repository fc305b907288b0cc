-- Reads a fenced value. It also records the fencing token, so that no earlier holder can change the value afterward.
--
-- Keys:       resource
-- Arguments:  fencing token
-- Returns:    {value}, {} if there is no value, or 0 if the resource has seen a larger fencing token
local resource, fence = KEYS[1], ARGV[1]

if tonumber(fence) < tonumber(redis.call('HGET', resource, 'fence') or 0) then
  return 0
end
redis.call('HSET', resource, 'fence', fence)
return {redis.call('HGET', resource, 'value') or nil}
