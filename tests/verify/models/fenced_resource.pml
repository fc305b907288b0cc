/* Models a resource outside Redis that checks the fencing tokens of a fenced_lock. Each client takes the lock and
 * increments x with a separate read and write, but its lease may expire at any time.
 *
 * Property: x equals the number of acknowledged increments.
 *
 * FENCE=0          The resource is unprotected.
 * FENCE=1          The resource checks and stores the fencing token on writes only.
 * FENCE=2          The resource checks and stores it on both reads and writes, as fenced_lock requires.
 * FENCE=3          Instead of using a fencing token, the client checks that it holds the lock just before it writes.
 * FENCE=5          Instead of using a fencing token, the write is a compare-and-swap.
 * RESET            The counter that issues fencing tokens is lost once.
 * CHECK_EXCLUSION  Also asserts that two clients are never in the critical section at once. */
#ifndef N
#define N 2
#endif
#ifndef FENCE
#define FENCE 0
#endif
byte lock = 0; byte counter = 0;      /* lock server */
byte x = 0, largest = 0;               /* resource */
byte acks = 0, finished = 0, inside = 0;

active proctype expire() { end: do :: atomic { lock != 0 -> lock = 0 } od }
#ifdef RESET
active proctype flush() { end: atomic { counter > 0 -> counter = 0; lock = 0 } }
#endif

proctype client(byte me) {
	byte token, v; bit ok;
	atomic { lock == 0 -> lock = me + 1; counter++; token = counter; inside++ };
#ifdef CHECK_EXCLUSION
	assert(inside <= 1);
#endif
	/* read */
	ok = 1;
	atomic {
#if FENCE==2
	  if :: token >= largest -> largest = token; v = x :: else -> ok = 0 fi
#else
	  v = x
#endif
	};
	if
	:: ok ->
	   /* here a client may be paused */
#if FENCE==3
	   if :: lock != me + 1 -> ok = 0 :: else fi;
#endif
	   if
	   :: ok ->
	     atomic {
#if FENCE==1 || FENCE==2
	       if :: token >= largest -> largest = token; x = v + 1; acks++ :: else -> ok = 0 fi
#elif FENCE==5
	       if :: x == v -> x = v + 1; acks++ :: else -> ok = 0 fi
#else
	       x = v + 1; acks++
#endif
	     }
	   :: else
	   fi
	:: else
	fi;
	atomic { inside--; if :: lock == me + 1 -> lock = 0 :: else fi };
	atomic { finished++; if :: finished == N -> assert(x == acks) :: else fi }
}
init { atomic { byte i = 0; do :: i < N -> run client(i); i++ :: else -> break od } }
