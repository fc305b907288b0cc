-- Runs the application's commands if the caller still holds all its mutexes, and optionally releases the only one.
-- Unlike the other scripts, this one must never be repeated. It therefore raises no error once a command has run, so that
-- an error reply proves that nothing was written.
--
-- Keys:       each lock, for a release also queue, tickets and fences, and then the keys of the commands
-- Arguments:  'release' or 'keep', the number of locks, the owner of each, and each command after its number of words
-- Returns:    nil if a lock is not held, or else {replies}, which end with the first error if there is one.
--             The reply is {replies, 'unfinished'} if another request must complete the release.
local must_release, lock_count = ARGV[1] == 'release', tonumber(ARGV[2])

for i = 1, lock_count do
  if redis.pcall('GET', KEYS[i]) ~= ARGV[2 + i] then
    return nil
  end
end

-- The core has the same loop in detail/protocol/scripted_transaction.hpp.
local replies = {}
local at = 3 + lock_count
while at <= #ARGV do
  local last = at + ARGV[at]
  local reply = redis.pcall(unpack(ARGV, at + 1, last))
  replies[#replies + 1] = reply
  if type(reply) == 'table' and reply.err then
    -- The client replaces its connection only if READONLY is the whole reply. Redis 6.2 puts a line number before it.
    local message = string.gsub(reply.err, '^@user_script: %d+: %-', '')
    if #replies == 1 and string.find(message, '^READONLY ') then
      return redis.error_reply(message)
    end
    return {replies}
  end
  at = last + 1
end
if not must_release then
  return {replies}
end

--- @include time
--- @include mutex_hand_over

-- Returns whether the handover is complete.
local function release(lock, queue_key, tickets_key, fences)
  local queue = open_queue(queue_key, tickets_key, server_time())
  if not hand_over_mutex(lock, fences, queue) then
    redis.call('DEL', lock)
  end
  return not queue.is_unfinished
end

local succeeded, is_finished = pcall(release, unpack(KEYS, 1, 4))
return succeeded and is_finished and {replies} or {replies, 'unfinished'}
