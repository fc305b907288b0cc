-- Deletes the keys of probe_create_streams.lua, without needing any further permission.
--
-- Keys:       the same as for that script
-- Arguments:  none
-- Returns:    nil
for i = 2, #KEYS do
  redis.call('PEXPIRE', KEYS[i], '0')
end
