-- The value of a mutex while a handover is unfinished, which keeps new callers from overtaking the queue.
local RESERVED = 'reserved'
