-- For the expanded scripts of src/lua, which `.ci/run lua` checks.
std = 'lua51'
read_globals = {'redis', 'KEYS', 'ARGV'}

-- This script includes files after its own variables, so parameters have the same names as those.
files['build/lua/mutex_release.lua'] = {ignore = {'431'}}
