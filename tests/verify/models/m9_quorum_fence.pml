/* M9: the fencing numbers of a lock on three independent masters (detail/locks/quorum_mutex.ipp).
 *
 * Each master keeps the largest number it has seen, and accepts only a larger one. A client proposes a number, near the time of the day.
 * If a majority accepts it, it is the fence. Otherwise the client asks the masters for new numbers, and proposes one more than the
 * largest; without a majority for that one, the acquisition fails.
 *
 * There is no lock here at all, and no time: any client may take a number at any moment, requests and replies may be lost, and clients
 * may stop anywhere. What holds here holds whatever becomes of the lock.
 *
 * Checks: no two clients get the same fence, and a client that begins after another one has its fence gets a larger one.
 *
 * COUNT   instead: each master counts, and the largest count of a majority is the fence
 * EQUAL   a master also accepts the number that it has already
 * FORGET  a master may lose its memory, once */
#ifndef ROUNDS
#define ROUNDS 1
#endif
#ifndef PMAX
#define PMAX 3                  /* proposals are 1..PMAX */
#endif
#define MAJORITY 2
#ifdef EQUAL
#define ACCEPTS <=
#else
#define ACCEPTS <
#endif
byte largest[3];
byte latest = 0;                /* fence that somebody has */
int used = 0;                   /* all of them, as bits */

/* To all masters, in this order. With two clients each master may still be reached by either one first. */
inline propose(number) {
	accepted = 0; i = 0;
	do
	:: i < 3 -> atomic {
	     if
	     :: largest[i] ACCEPTS number -> largest[i] = number; if :: accepted++ :: skip fi       /* or the reply is lost */
	     :: skip                                                                               /* refused, or the request is lost */
	     fi; i++ }
	:: else -> break
	od
}

proctype client() {
	byte i, accepted, fence, before, seen, round;
	do
	:: round == ROUNDS -> break
	:: else ->
	   atomic { round++; before = latest; select(fence : 1 .. PMAX) };
#ifndef COUNT
	   propose(fence);
	   if :: accepted >= MAJORITY -> goto has_it :: else fi;
#endif
	   atomic { seen = 0; accepted = 0; i = 0 };
	   do
	   :: i < 3 -> atomic {
	        if
	        :: largest[i]++; if :: accepted++; if :: largest[i] > seen -> seen = largest[i] :: else fi :: skip fi
	        :: skip
	        fi; i++ }
	   :: else -> break
	   od;
#ifdef COUNT
	   fence = seen;
#else
	   fence = seen + 1;
	   propose(fence);
#endif
	   if :: accepted < MAJORITY -> goto failed :: else fi;
has_it:    atomic { assert(fence > before && !(used & (1 << fence)));
	     used = used | (1 << fence); if :: fence > latest -> latest = fence :: else fi };
failed:	   atomic { accepted = 0; fence = 0; before = 0; seen = 0 }
	od
}
#ifdef FORGET
active proctype restart() { end: if :: largest[0] > 0 -> largest[0] = 0 fi }
#endif
init { atomic { byte c = 0; do :: c < 2 -> run client(); c++ :: else -> break od } }
