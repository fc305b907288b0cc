/* Models the fencing tokens of a single server (detail/protocol/fence.hpp and locks/fenced_lock.hpp).
 *
 * A fencing token comes from a Redis stream ID, "milliseconds-sequence". A new ID is the server's clock or the last
 * ID plus one, whichever is larger, so tokens keep increasing after data loss as long as the clock has advanced. The
 * model represents an ID as one number, with ROOM IDs per millisecond where the library has 64.
 *
 * Property: each fencing token is larger than all earlier ones.
 *
 * LOSS   The stream may be lost to FLUSHALL, eviction or a restart. A millisecond passes before the next grant.
 * STALE  With LOSS, the stream reverts to the state of a lagging replica instead.
 * BACK   The clock may be set back once, by two milliseconds.
 * BUSY   A millisecond may have more than ROOM grants, so that the IDs run ahead of the clock.
 * INCR   A plain counter replaces the stream. */
#ifndef ROOM
#define ROOM 3
#endif
#define TIME 6
byte clock = 5, time = 0, last = 0, replica = 0, largest = 0, grants = 0, losses = 0;
bit was_set = 0;
active proctype server() {
	do
	:: time < TIME -> atomic { time++; clock++; grants = 0 }
#ifndef BUSY
	:: grants < ROOM ->
#else
	:: grants < 2 * ROOM ->
#endif
	   atomic { grants++;
#ifdef INCR
	     last = last + 1;
#else
	     last = (clock * ROOM > last + 1 -> clock * ROOM : last + 1);
#endif
	     assert(last > largest); largest = last;
	     if :: replica = last :: skip fi }
#ifdef LOSS
	:: losses < 2 && time < TIME -> atomic { losses++; time++; clock++; grants = 0;
#ifdef STALE
	     last = replica
#else
	     last = 0
#endif
	     }
#endif
#ifdef BACK
	:: !was_set -> was_set = 1; clock = clock - 2
#endif
	:: time == TIME -> break
	od
}
