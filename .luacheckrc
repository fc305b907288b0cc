-- For the expanded scripts of src/managed/lua, which `.ci/run lua` checks.
std = 'lua51'
read_globals = {'redis', 'KEYS', 'ARGV'}

-- These scripts include files after their own variables, so parameters have the same names as those.
files['build/lua/*_release.lua'] = {ignore = {'431'}}
