/* M10: the fencing tokens of one server (detail/protocol/fence.hpp, mutex_fence.lua): ids of a Redis stream, which are
 * "milliseconds-number". The scripts of the permits compute their fences by the same rule (permit_fence.lua).
 * A new id is the server's clock, or one more than the last id if that is not smaller. So a fence is larger than all before it, also
 * when the stream was lost in between, as long as the clock has gone on.
 *
 * An id is one number here, with room for ROOM ids in a millisecond (the library: 64).
 * Checks: each fence is larger than all before it.
 *
 * LOSS   the stream may be lost: FLUSHALL, eviction, a restart. A millisecond passes before the next grant
 * STALE  it may fall back to what a replica has
 * BACK   the clock may be set back by two, once
 * BUSY   more grants in a millisecond than there is room for: the ids are ahead of the clock
 * INCR   a plain counter instead */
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
