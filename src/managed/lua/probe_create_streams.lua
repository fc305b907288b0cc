-- Creates short-lived streams, to test whether a proxy routes a plain XADD to the same server as a script.
--
-- Keys:       an unused lock (for routing only), and the streams
-- Arguments:  none
-- Returns:    nil
local TTL = '1000'

for i = 2, #KEYS do
  redis.call('PEXPIRE', KEYS[i], TTL)  -- An ACL user that lacks this permission fails before it creates a key.
  redis.call('XADD', KEYS[i], 'MAXLEN', '0', '*', 'f', '1')
  redis.call('PEXPIRE', KEYS[i], TTL)
end
