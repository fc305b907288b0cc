#!/usr/bin/env python3
"""An independent client for a tranca mutex, based only on docs/managed/format.md.

Usage: format_client.py PORT KEY [--extra-fields]

Acquires the mutex, prints "<fencing token> <notification|reply>", and holds it until the key <KEY>:end exists. Exits
with 1 if the lock was lost by then. With --extra-fields, it appends unknown fields to its owner, its ticket and its
notifications, as a future version might.
"""
import itertools
import os
import re
import select
import socket
import sys
import time

TTL_MS = 10000  # Also the maximum TTL of a ticket.
FENCE_TTL_MS = 30000
FENCE_EPOCH_MS = 1325376000000
REPEAT_SECONDS = 2.5  # The interval between a waiter's retries and between a holder's renewals.

PRELUDE = """
local lock, queue, tickets, fences = unpack(KEYS)
local owner, extra_fields = ARGV[1], ARGV[2]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function issue_fencing_token(stream_ttl)
  local id = redis.call('XADD', fences, 'MAXLEN', 0, '*', 'f', 1)
  local ms, sequence = id:match('(%d+)-(%d+)')
  if tonumber(sequence) >= 64 then id = redis.call('XADD', fences, 'MAXLEN', 0, ('%d-0'):format(ms + 1), 'f', 1) end
  redis.call('PEXPIRE', fences, stream_ttl)
  return id
end
local function may_have_subscriber(channel)
  local node = channel:match('@(.+)$')
  if node and node ~= redis.pcall('CLUSTER', 'MYID') then return true end
  local reply = redis.pcall('PUBSUB', 'NUMSUB', channel)
  return reply.err ~= nil or reply[2] ~= 0
end
local function dequeue(waiter)
  redis.call('HDEL', tickets, waiter)
  redis.call('ZREM', queue, waiter)
end
-- Gives the lock to the first live waiter. Leaves the key missing if nobody waits or the caller is first.
local function hand_over(caller)
  redis.call('DEL', lock)
  while true do
    local waiter = redis.call('ZRANGE', queue, 0, 0)[1]
    if not waiter then return end
    local ticket = redis.call('HGET', tickets, waiter) or ''
    dequeue(waiter)
    if waiter == caller then return end
    local expiry, stamp, fence_ttl, channel = ticket:match('^(%d+) (%d+) (%d+) ([^ ]*)')
    local remaining = expiry and expiry - now or 0
    if remaining > 0 and remaining <= 15000 and (channel == '' or may_have_subscriber(channel)) then
      redis.call('SET', lock, waiter, 'PXAT', expiry)
      if channel ~= '' then
        local id = tonumber(fence_ttl) > 0 and issue_fencing_token(fence_ttl) or ''
        redis.call('PUBLISH', channel, waiter:sub(1, 32) .. ' ' .. stamp .. ' ' .. id .. extra_fields)
      end
      return
    end
  end
end
local holder = redis.call('GET', lock)
"""
ACQUIRE = PRELUDE + """
local ttl, stamp, fence_ttl, channel = tonumber(ARGV[3]), ARGV[4], ARGV[5], ARGV[6]
if not holder or holder == 'reserved' then
  hand_over(owner)
  holder = redis.call('GET', lock)
end
if not holder or holder == owner then
  if redis.call('PTTL', lock) < ttl then redis.call('SET', lock, owner, 'PX', ttl) end
  return issue_fencing_token(fence_ttl)
end
local last_score = redis.call('ZRANGE', queue, -1, -1, 'WITHSCORES')[2] or 0
redis.call('ZADD', queue, 'NX', last_score + 1, owner)
local expiry = now + math.min(ttl, 10000)
redis.call('HSET', tickets, owner, ('%d %s %s %s'):format(expiry, stamp, fence_ttl, channel) .. extra_fields)
redis.call('PEXPIRE', queue, 10000)
redis.call('PEXPIRE', tickets, 10000)
return false
"""
RENEW = PRELUDE + """
if holder == owner and redis.call('PTTL', lock) < tonumber(ARGV[3]) then
  redis.call('PEXPIRE', lock, ARGV[3])
end
"""
RELEASE = PRELUDE + """
if holder ~= owner then dequeue(owner) end
if holder == owner or not holder or holder == 'reserved' then hand_over() end
return holder == owner and 1 or 0
"""


class Connection:
    """A RESP2 connection. Reads are unbuffered, so that select() sees every pending message."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.stream = self.socket.makefile("rb", buffering=0)

    def call(self, *arguments):
        words = [os.fsencode(str(argument)) for argument in arguments]
        self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        return self.read()

    def read(self):
        line = self.stream.readline()
        kind, text = line[:1], line[1:-2]
        if kind in (b"", b"-"):
            raise ConnectionError(os.fsdecode(text) or "the server closed the connection")
        if kind == b"+":
            return os.fsdecode(text)
        number = int(text)
        if kind == b":":
            return number
        if number < 0:
            return None
        if kind == b"*":
            return [self.read() for _ in range(number)]
        return os.fsdecode(self.socket.recv(number + 2, socket.MSG_WAITALL)[:-2])


def fence_of(stream_id):
    ms, sequence = map(int, stream_id.split("-"))
    return ((ms - FENCE_EPOCH_MS) * 64 + sequence) * 64


def script_keys(key):
    hash_tag = re.match(r"[^{]*\{([^}]+)\}", key)
    tag = hash_tag[1] if hash_tag else key
    return [key] + [f"{key}:{{{tag}}}:{role}" for role in ("queue", "tickets", "fences")]


def next_notification(subscriber, token, deadline):
    """Returns the stamp and stream ID of the next notification for the owner token, or empty strings on timeout."""
    while (timeout := deadline - time.monotonic()) > 0 and select.select([subscriber.socket], [], [], timeout)[0]:
        fields = subscriber.read()[2].split(" ")
        if len(fields) >= 3 and fields[0] == token:
            return fields[1:3]
    return "", ""


def acquire(run_script, subscriber, token):
    """Waits for the lock, and returns the fencing token and the kind of message that delivered it."""
    channel = "tranca:" + os.urandom(16).hex()
    subscriber.call("SUBSCRIBE", channel)
    for stamp in itertools.count(1):
        sent_at = time.monotonic()
        if stream_id := run_script(ACQUIRE, TTL_MS, stamp, FENCE_TTL_MS, channel):
            return fence_of(stream_id), "reply"
        notification_stamp, stream_id = next_notification(subscriber, token, sent_at + REPEAT_SECONDS)
        is_ticket_valid = time.monotonic() < sent_at + TTL_MS / 1000
        if notification_stamp == str(stamp) and is_ticket_valid and re.fullmatch(r"\d+-\d+", stream_id):
            return fence_of(stream_id), "notification"


def hold(run_script, server, end_key):
    renewed_at = time.monotonic()
    while not server.call("DEL", end_key):
        time.sleep(0.01)
        if time.monotonic() - renewed_at >= REPEAT_SECONDS:
            renewed_at = time.monotonic()
            run_script(RENEW, TTL_MS)


def main():
    if len(sys.argv) < 3 or sys.argv[3:] not in ([], ["--extra-fields"]):
        print(__doc__, file=sys.stderr)
        return 2
    port, key, extended = int(sys.argv[1]), sys.argv[2], len(sys.argv) > 3
    server, subscriber = Connection(port), Connection(port)
    token = f"{int(time.time()):08x}{os.urandom(12).hex()}"
    owner = f"{token}-python" + ("\nlater=1 and more" if extended else "")

    def run_script(script, *arguments):
        return server.call("EVAL", script, 4, *script_keys(key), owner, " later=1 42" if extended else "", *arguments)

    print(*acquire(run_script, subscriber, token), flush=True)
    hold(run_script, server, f"{key}:end")
    return 0 if run_script(RELEASE) else 1


if __name__ == "__main__":
    sys.exit(main())
