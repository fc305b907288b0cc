-- Issues the fencing token of a mutex as a stream ID, or returns nil if `fence_ttl` is 0.
local function next_fence_id(fences, fence_ttl)
  local IDS_PER_MILLISECOND = 64  -- Must match grants_per_millisecond in protocol/fence.hpp.
  if fence_ttl == '0' then
    return nil
  end
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '^(%d+)%-(%d+)')
  if tonumber(sequence) >= IDS_PER_MILLISECOND then  -- This happens after the clock was set back.
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, fence_ttl)
  return id
end
