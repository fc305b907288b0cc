-- For the R"lua(...)lua" strings in include/, which `.ci/run lua` checks one by one.
std = 'lua51'
read_globals = {'redis', 'KEYS', 'ARGV'}

-- One string defines this function, and is prepended to those that call it.
ignore = {'run_commands'}
