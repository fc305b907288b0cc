-- For the R"lua(...)lua" strings in include/, which `.ci/run lua` checks one by one.
std = 'lua51'
read_globals = {'redis', 'KEYS', 'ARGV'}

-- One string defines each of these functions, and is prepended to those that call it.
ignore = {'set_with_fence', 'run_commands', 'wake', 'must_wait', 'server_time', 'keep_until', 'set_lease'}
