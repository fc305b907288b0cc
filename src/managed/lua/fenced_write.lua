-- Writes a fenced value.
--
-- Keys:       resource
-- Arguments:  fencing token, value
-- Returns:    1 on success, or 0 if the resource has seen a larger fencing token
local resource, fence, value = KEYS[1], ARGV[1], ARGV[2]

if tonumber(fence) < tonumber(redis.call('HGET', resource, 'fence') or 0) then
  return 0
end
redis.call('HSET', resource, 'fence', fence, 'value', value)
return 1
