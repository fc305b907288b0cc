/* M7: a release wakes a waiter that sleeps on the server (detail/mutex_protocol.hpp; semaphore_protocol.hpp with LIMIT > 1).
 *
 * A refused waiter sets the waiters flag, in one step with its attempt, and sleeps on the wake list. A release that finds the flag adds a
 * wake-up, which wakes the first sleeper or stays in the list for the next one. The mutex's flag is a character of the lock's value, and
 * ends with the lock. Hence a waiter that has slept flags its own lock: others may still sleep.
 *
 * Checks: a waiter never sleeps while a permit is free, unless a wake-up is in the list or in flight, or another waiter is awake. No
 * waiter sleeps for ever. There are no timers here: the library's waiters ask again after 3 seconds at the latest, or when the first
 * lease ends. That is what helps after the faults below.
 *
 * CANCEL     waiter 0 may give up, asleep or awake; it runs the release script
 * Faults:
 * CRASH      waiter 0 may die once it is awake
 * LAPSE      a holder may die: its lease ends without a release
 * FORGOTTEN  the wake list may expire
 * Without a rule:
 * NO_PASS    a waiter that gives up does not run the release script
 * NO_REFLAG  the release script of a waiter that gives up does not flag another's lock
 * NO_CARRY   a waiter that has slept does not flag its own lock
 * LATE_FLAG  the flag is a second step after the attempt
 * ONE_WAKE   a semaphore's release adds a wake-up only to an empty list */
#ifndef LIMIT
#define LIMIT 1
#endif
#ifndef NW
#define NW 2                    /* waiters */
#endif
#ifndef NB
#define NB 1                    /* clients that only try, once; they never set the waiters flag */
#endif
#define NP (NW+NB)
byte free = LIMIT; bit holds[NP]; bit flag = 0;
byte wakes = 0;                 /* in the list */
chan sleepers = [NW] of { byte };
bit woken[NW]; byte asleep = 0; byte in_flight = 0; byte awake = 0;

inline wake() {
	if
	:: len(sleepers) > 0 -> sleepers ? w; woken[w] = 1; in_flight++; w = 0
	:: else -> wakes++
	fi
}
inline wake_one() { if :: wakes == 0 -> wake() :: else fi }

/* the release script */
inline release(me) {
#if LIMIT == 1
	if
	:: holds[me] -> holds[me] = 0; free++; if :: flag -> wake_one() :: else fi
	:: !holds[me] && free > 0 -> wake_one()
	:: else ->
#ifndef NO_REFLAG
	   flag = 1
#else
	   skip
#endif
	fi
#else
	if :: holds[me] -> holds[me] = 0; free++ :: else fi;
#ifdef ONE_WAKE
	if :: flag -> wake_one() :: else fi
#else
	if :: flag -> wake() :: else fi
#endif
#endif
}

proctype waiter(byte me) {
	byte w = 0; bit has_slept = 0;
ask:	atomic {
	  if :: has_slept -> awake-- :: else fi;
	  if
	  :: free > 0 -> free--; holds[me] = 1;
#if LIMIT == 1
#ifndef NO_CARRY
	     flag = has_slept;
#else
	     flag = 0;
#endif
#endif
	     goto has_it
	  :: else ->
#ifndef LATE_FLAG
	     flag = 1
#else
	     skip
#endif
	  fi }
#ifdef LATE_FLAG
	flag = 1;
#endif
	atomic { has_slept = 1; asleep++; if :: wakes > 0 -> wakes--; woken[me] = 1; in_flight++ :: else -> sleepers ! me fi }
	if
	:: atomic { woken[me] -> woken[me] = 0; in_flight--; asleep--; awake++ }
#ifdef CANCEL
	:: atomic { me == 0 && !woken[me] -> sleepers ?? eval(me); asleep--; awake++ }; goto gives_up
#endif
	fi;
	if
	:: goto ask
#ifdef CANCEL
	:: me == 0 -> goto gives_up
#endif
#ifdef CRASH
	:: atomic { me == 0 -> awake-- }; goto done
#endif
	fi;
gives_up:
#ifndef NO_PASS
	atomic { awake--; release(me) };
#else
	awake--;
#endif
	goto done;
has_it:
#ifdef LAPSE
	if :: skip :: atomic { holds[me] = 0; free++ }; goto done fi;
#endif
	atomic { release(me) };
done:	skip
}

proctype other(byte me) {
	byte w = 0;
	if
	:: atomic { free > 0 -> free--; holds[me] = 1;
#if LIMIT == 1
	     flag = 0
#endif
	   };
	   atomic { release(me) }
	:: skip                 /* it does not come, or in vain */
	fi
}

#ifdef FORGOTTEN
active proctype expiry() { end: atomic { wakes > 0 -> wakes = 0 } }
#endif
active proctype checker() { end: atomic { asleep > 0 && free > 0 && wakes == 0 && in_flight == 0 && awake == 0 -> assert(false) } }
init { atomic { byte i = 0; do :: i < NW -> run waiter(i); i++ :: i >= NW && i < NP -> run other(i); i++ :: i == NP -> break od } }
