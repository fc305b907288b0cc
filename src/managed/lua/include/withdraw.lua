-- Removes an owner from the queue, if it is waiting.
local function withdraw(queue_key, tickets_key, owner)
  if redis.call('HDEL', tickets_key, owner) == 1 then
    redis.call('ZREM', queue_key, owner)
  end
end
