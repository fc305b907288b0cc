-- For the R"lua(...)lua" strings in include/, which `.ci/run lua` checks one by one.
std = 'lua51'
read_globals = {'redis', 'KEYS', 'ARGV'}

-- One string defines each of these names, and is prepended to those that use it.
ignore = {'set_with_fence', 'run_commands', 'ticket_lifetime', 'wake', 'ticket_at', 'join_queue', 'leave_queue',
          'server_time', 'keep_until', 'set_lease'}
