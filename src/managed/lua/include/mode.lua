-- The role of an owner of a shared_mutex is a single letter, its mode.
local READER, WRITER, UPGRADE = 'r', 'w', 'u'
local MODE_POSITION = 34

local function mode_of(owner)
  return string.sub(owner, MODE_POSITION, MODE_POSITION)
end

local function in_mode(owner, mode)
  return string.sub(owner, 1, MODE_POSITION - 1) .. mode .. string.sub(owner, MODE_POSITION + 1)
end
