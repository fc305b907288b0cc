/* M11: with fairness::on, waiters are served in the order of their arrival (detail/semaphore_protocol.hpp; impl/acquisition.ipp).
 *
 * Each waiter has a position in the queue, the time when it last asked, and a wake list of its own. One that has not asked for its waiter
 * lease has left. An attempt first removes waiters that have left from the head of the queue. Then it takes the lock if that is free and
 * nobody else is first; or it waits, and is seen. A release, also by a waiter that gives up, wakes the first of the queue. A woken waiter
 * asks only once it is awake.
 *
 * Checks: one holder; in the order of arrival, also for clients that only try; and, without TIMED or TIMERS, never is the lock free and the
 * first one asleep with no wake-up in its list and nobody awake.
 *
 * CANCEL    waiter 0 may give up, asleep or awake
 * SILENT=n  so many waiters may stop for ever, asleep or awake
 * LAPSE     a holder may die: its lease ends without a release
 * TIMERS    a sleeper may wake at any time
 * TIMED     with a clock, which ticks when nobody else can move: a waiter lease lasts W ticks, a lease L. A sleeper wakes when the first
 *           waiter lease or lease ends, or after W/2. Checks: the lock is free while a live waiter sleeps for at most BOUND ticks
 * Without a rule:
 * NO_TURN   a free lock is taken by anybody
 * NO_WAKE   a release wakes nobody
 * NO_LEAVE  a waiter that gives up runs no script
 * KEEP      waiters that have left stay in the queue
 * ONE_LIST  one wake list for all
 * PIPED     the next attempt is sent together with the BLPOP: the server executes it also for a waiter that has stopped */
#ifndef NW
#define NW 3                    /* waiters; one more client only tries */
#endif
#ifndef SILENT
#define SILENT 0
#endif
#ifndef W
#define W 4
#endif
#ifndef L
#define L 6
#endif
#ifndef BOUND
#define BOUND W
#endif
#define END 16                  /* of time */
#define NONE 255
#ifdef ONE_LIST
#define LIST(i) list[0]
#else
#define LIST(i) list[i]
#endif

byte owner = 0;                 /* 0: free; else a client + 1 */
byte position[NW];                 /* in the queue; 0: not in it */
byte seen[NW];                  /* TIMED: until when it counts */
byte list[NW];                  /* wake-ups */
bit asleep[NW]; bit stopped[NW];
byte awake = 0, stops = 0, holders = 0;
byte arrival[NW]; byte arrivals = 0;    /* what the queue is to keep, written down apart from it */
byte now = 0, lease = 0;
#ifdef TIMED
byte wakes_at[NW]; byte idle = 0; bit crashed = 0;
#define COUNTS(i) (now < seen[i])
#define FREE (owner == 0 || now >= lease)
#else
#define COUNTS(i) (seen[i])
#define FREE (owner == 0)
#endif

inline leave(i) {
	position[i] = 0; seen[i] = 0;
#ifndef ONE_LIST
	list[i] = 0
#endif
}
/* f: the first in the queue, or NONE */
inline find_first() {
	f = NONE; k = 0;
	do
	:: k < NW -> if :: position[k] != 0 && (f == NONE || position[k] < position[f]) -> f = k :: else fi; k++
	:: else -> break
	od
}
inline remove_those_who_left() {
	find_first();
#ifndef KEEP
	do :: f != NONE && !COUNTS(f) -> leave(f); find_first() :: else -> break od
#endif
}
inline join(i) {
	if
	:: position[i] == 0 ->
	   k = 0; last = 0; do :: k < NW -> if :: position[k] > last -> last = position[k] :: else fi; k++ :: else -> break od;
	   position[i] = last + 1; last = 0; arrivals++; arrival[i] = arrivals
	:: else
	fi;
#ifdef TIMED
	seen[i] = now + W
#else
	seen[i] = 1
#endif
}
inline take(who) {
	owner = who + 1; lease = now + L; k = 0;
	do              /* nobody is there who arrived earlier */
	:: k < NW -> assert(k == who || arrival[k] == 0 || stopped[k] || (who < NW && arrival[who] != 0 && arrival[who] < arrival[k])); k++
	:: else -> break
	od
}
/* the release script */
inline release(who) {
	if :: who < NW -> leave(who); arrival[who] = 0 :: else fi;
	if :: owner == who + 1 -> owner = 0 :: else fi;
	find_first();
#ifndef NO_WAKE
	if :: f != NONE -> LIST(f) = 1 :: else fi;
#endif
	f = 0; k = 0
}

proctype waiter(byte me) {
	byte f = 0, last = 0, k = 0, t = 0; bit has_slept = 0;
ask:	atomic {
	  if :: has_slept -> awake-- :: else fi;
	  remove_those_who_left();
	  if
#ifdef NO_TURN
	  :: FREE ->
#else
	  :: FREE && (f == NONE || f == me) ->
#endif
	     leave(me); take(me); arrival[me] = 0; f = 0; k = 0; holders++; goto has_it
	  :: else ->
	     join(me); asleep[me] = 1; has_slept = 1;
#ifdef TIMED
	     t = W / 2;
	     if
	     :: f == NONE || f == me -> if :: lease > now && lease - now < t -> t = lease - now :: else fi
	     :: else -> if :: seen[f] > now && seen[f] - now < t -> t = seen[f] - now :: else fi
	     fi;
	     wakes_at[me] = now + t; t = 0;
#endif
	     f = 0; k = 0
	  fi }
	if
	:: atomic { LIST(me) > 0 -> LIST(me) = 0; asleep[me] = 0; awake++ }
#ifdef TIMERS
	:: atomic { asleep[me] = 0; awake++ }
#endif
#ifdef TIMED
	:: atomic { now >= wakes_at[me] -> asleep[me] = 0; awake++ }
	:: now >= END -> goto done
#endif
#ifdef CANCEL
	:: atomic { me == 0 -> asleep[me] = 0; awake++ }; goto gives_up
#endif
#if SILENT > 0
	:: atomic { stops < SILENT -> stops++; asleep[me] = 0; stopped[me] = 1 }; goto stands_still
#endif
	fi;
	if
	:: goto ask
#ifdef CANCEL
	:: me == 0 -> goto gives_up
#endif
#if SILENT > 0
	:: atomic { stops < SILENT -> stops++; awake--; stopped[me] = 1 }; goto stands_still
#endif
	fi;
has_it:	assert(holders == 1);
#ifdef TIMED
	t = now + 1; (now >= t || now >= END); t = 0;
	if :: skip :: atomic { !crashed && SILENT > 0 -> crashed = 1; holders-- }; goto done fi;
#endif
#ifdef LAPSE
	if :: skip :: atomic { owner = 0; holders-- }; goto done fi;
#endif
	atomic { holders--; release(me) };
	goto done;
gives_up:
#ifndef NO_LEAVE
	atomic { release(me); awake-- };
#else
	atomic { arrival[me] = 0; awake-- };
#endif
	goto done;
#if SILENT > 0
stands_still:
#ifdef PIPED
	if
	:: atomic { LIST(me) > 0 -> LIST(me) = 0; remove_those_who_left();
	     assert(!(FREE && (f == NONE || f == me))); f = 0; k = 0 }          /* the lock would be granted to it */
	:: !COUNTS(me)
	fi;
#endif
#ifndef TIMED
	seen[me] = 0;           /* at some time its waiter lease is over */
#endif
#endif
done:	skip
}
proctype other(byte me) {
	byte f = 0, k = 0;
	if :: skip :: goto done fi;
	atomic { remove_those_who_left();
	  if
#ifdef NO_TURN
	  :: FREE ->
#else
	  :: FREE && f == NONE ->
#endif
	     take(me); holders++; f = 0; k = 0
	  :: else -> goto done
	  fi };
	assert(holders == 1);
	atomic { holders--; release(me) };
done:	skip
}
#define ANY(what) (what(0) || what(1) || what(2))
#define SLEEPS(i) (asleep[i] && !stopped[i])
#define IS_WOKEN(i) (SLEEPS(i) && LIST(i) > 0)
#define LOST (FREE && ANY(SLEEPS) && !ANY(IS_WOKEN) && awake == 0)
#ifdef TIMED
active proctype clock() {
	do
	:: timeout -> atomic {
	     if :: now >= END -> break :: else fi;
	     if :: LOST -> idle++ :: else -> idle = 0 fi;
	     assert(idle <= BOUND);
	     now++ }
	od
}
#elif !defined(TIMERS)
active proctype checker() { end: atomic { LOST -> assert(false) } }
#endif
init { atomic { byte i = 0; do :: i < NW -> run waiter(i); i++ :: else -> break od; run other(NW) } }
