-- Tests a subscription by publishing from a script, as a handover does.
--
-- Keys:       none
-- Arguments:  channel, message
-- Returns:    the number of subscribers
local channel, message = unpack(ARGV)

return redis.call('PUBLISH', channel, message)
