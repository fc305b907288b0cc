/* Models the wait queue of a mutex (src/managed/lua/mutex_*.lua and detail/protocol/acquisition.ipp). A ticket is a waiter's
 * entry in that queue.
 *
 * Each of the N clients represents one owner token. The server may execute any request that was ever sent, at any time,
 * in any order, repeatedly or never. Replies and Pub/Sub notifications may be delayed or lost, and a client may freeze
 * between any two steps. The server may miss a live client's subscription, and a handover may stop at any dead ticket.
 *
 * Properties:
 * - No two clients consider their leases valid at the same time.
 * - Each holder has a larger fencing token than all earlier holders.
 * - A script never leaves the lock free while the queue has a ticket, so a plain SET NX cannot overtake a handover.
 * - A script leaves the lock reserved only if that script itself stopped at a dead ticket.
 * - A killed waiter never gets the lock.
 * - A frozen waiter blocks the lock only until its ticket expires.
 *
 * These switches make the state space small enough for three clients:
 * NO_FENCES          Omits fencing tokens.
 * NO_KILLS           Omits killed waiters, which other clients cannot tell from frozen ones.
 *
 * README.md describes the remaining switches, each of which introduces a bug into the protocol. */
/* search: depth first */
#ifndef N
#define N 2
#endif
#ifndef TTL
#define TTL 2
#endif
#ifndef TICKET
#define TICKET TTL              /* the TTL of a ticket; the library caps it at 10 s */
#endif
#define POLLING_TICKET 1        /* the TTL of a ticket without a channel */
#define NOBODY N
#define RESERVED (N + 1)        /* the holder during an unfinished handover */
#define RESERVATION 1           /* the TTL of that reservation */

mtype = { IDLE, TRYING, WAITING, HOLDING, RELEASED, KILLED };  /* TRYING: the last request is the plain SET NX */

/* The clients. A stamp identifies a request, and is reduced here to one bit that is set for the latest request. */
mtype state[N] = IDLE;
byte age[N];                    /* the time since the last request was sent, or since the lease began; TTL at most */
bit sent_release[N];

/* Messages in flight, each of which holds a fencing token, or 0 if there is no message. A "busy" reply is not modeled,
 * because a client may retry at any time anyway. */
byte reply[N], notification[N];
bit notification_has_last_stamp[N];
bit awaits_xadd[N];             /* the plain SET NX has succeeded; its XADD is a separate command */

/* The server. */
byte holder = NOBODY, lease_left;
byte queue[N] = NOBODY;
byte ticket_left[N];
bit has_ticket[N], ticket_has_channel[N], ticket_has_last_stamp[N];

/* State that only the assertions use. */
byte largest_fence;             /* of all holders so far */
byte may_block_for[N];          /* for how long the client's executed requests entitle it to the lock */

byte i, j, first;               /* scratch variables, reset between steps */
bit is_live, is_used, is_unfinished;

#define IS_VALID(c) (state[c] == HOLDING && age[c] < TTL)

/* Only the order of fencing tokens matters, so a new one exceeds all others and renumber_fences() closes the gaps. */
#ifdef NO_FENCES
#define NEW_FENCE(nth) 1
#else
#define NEW_FENCE(nth) (2 * N + 1 + nth)
#endif
inline renumber_fences() {
	j = 0;
	for (first : 1 .. NEW_FENCE(2)) {
		is_used = 0;
		if :: largest_fence == first -> largest_fence = j + 1; is_used = 1 :: else fi;
		for (i : 0 .. N - 1) {
			if :: reply[i] == first -> reply[i] = j + 1; is_used = 1 :: else fi;
			if :: notification[i] == first -> notification[i] = j + 1; is_used = 1 :: else fi
		};
		j = j + is_used
	}
}

/* Runs after each step, and clears the state that no later step reads in order to keep the state space small. */
inline end_step() {
	d_step {
		for (i : 0 .. N - 1) {
			if
			:: state[i] != TRYING && state[i] != WAITING ->
			   reply[i] = 0; notification[i] = 0; awaits_xadd[i] = 0; ticket_has_last_stamp[i] = 0
			:: else
			fi;
#if !defined(ANY_STAMP) && !defined(FROM_NOTIFICATION)
			if :: age[i] == TTL -> reply[i] = 0; notification[i] = 0; ticket_has_last_stamp[i] = 0 :: else fi;
			if :: !notification_has_last_stamp[i] -> notification[i] = 0 :: else fi;
#endif
			if :: notification[i] == 0 -> notification_has_last_stamp[i] = 0 :: else fi;
			if :: holder != i && !has_ticket[i] -> may_block_for[i] = 0 :: else fi
		};
#ifndef NO_FENCES
		renumber_fences();
#endif
		i = 0; j = 0; first = 0; is_live = 0; is_used = 0; is_unfinished = 0
	}
}

/* ---- The script ---- */

inline remove_ticket(c) {
	d_step {
		j = 0;
		for (i : 0 .. N - 1) { if :: queue[i] != c -> queue[j] = queue[i]; j++ :: else fi };
		if :: j < N -> queue[j] = NOBODY :: else fi;
		has_ticket[c] = 0; ticket_left[c] = 0; ticket_has_channel[c] = 0; ticket_has_last_stamp[c] = 0
	}
}

inline set_lock(c, ttl) { holder = (ttl > 0 -> c : NOBODY); lease_left = ttl }

inline publish(c) {
	if
	:: notification[c] = NEW_FENCE(1); notification_has_last_stamp[c] = ticket_has_last_stamp[c]
	:: notification[c] != 0           /* an older notification arrives later, and replaces this one */
	fi
}

inline check_ticket(c) {
	is_live = 1;
#ifndef KEEP_EXPIRED
	is_live = ticket_left[c] > 0;
#endif
#ifndef NO_NUMSUB
	if
	:: is_live && ticket_has_channel[c] ->
	   if
	   :: state[c] != KILLED    /* the server sees the subscription */
	   :: is_live = 0;
#ifdef PUBLISH_FIRST
	      publish(c)            /* in a Cluster, PUBLISH reaches subscribers that it does not count */
#endif
	   fi
	:: else
	fi
#endif
}

/* Gives a free or reserved lock to the first live ticket. `caller` is the client that acquires, or NOBODY. */
inline hand_over(caller) {
#ifndef NO_CONTINUE
	if :: holder == RESERVED -> set_lock(NOBODY, 0) :: else fi;
#endif
	do
	:: holder == NOBODY && queue[0] != NOBODY ->
	   first = queue[0];
	   if
	   :: first == caller -> set_lock(first, TTL); is_live = 1
	   :: else ->
	      check_ticket(first);
	      if
	      :: is_live ->
#ifdef NEW_EXPIRY
	         set_lock(first, TTL);
#else
	         set_lock(first, ticket_left[first]);
#endif
	         if :: ticket_has_channel[first] -> publish(first) :: else fi
	      :: !is_live
	      :: !is_live ->            /* the script has reached its work limit */
	         is_unfinished = 1;
#ifndef NO_RESERVATION
	         set_lock(RESERVED, RESERVATION);
#endif
	         break
	      fi
	   fi;
	   remove_ticket(first);
	   if :: is_live -> break :: else fi
	:: else -> break
	od;
	assert(holder != NOBODY || queue[0] == NOBODY);
	assert(holder != RESERVED || is_unfinished)
}

inline write_ticket(c, is_last_request) {
	if
	:: ticket_has_channel[c] = 1; ticket_left[c] = TICKET
	:: ticket_has_channel[c] = 0; ticket_left[c] = POLLING_TICKET
	fi;
	ticket_has_last_stamp[c] = is_last_request;
	may_block_for[c] = ticket_left[c];
	if
	:: !has_ticket[c] -> has_ticket[c] = 1; i = 0; do :: queue[i] != NOBODY -> i++ :: else -> break od; queue[i] = c
	:: else
	fi
}

inline run_acquire(c, is_last_request) {
	hand_over(c);
	if
	:: holder == NOBODY || holder == c ->
	   set_lock(c, TTL); may_block_for[c] = TTL;
	   if :: is_last_request -> reply[c] = NEW_FENCE(2) :: else fi
	:: else ->
	   if
	   :: write_ticket(c, is_last_request)
	   :: skip                  /* the attempt at the deadline has no ticket */
	   fi
	fi
}

inline run_release(c) {
	if :: holder == c -> set_lock(c, 0) :: else -> remove_ticket(c) fi;
	hand_over(NOBODY)
}

/* ---- The state machine ---- */

inline send_acquire(c) {
	state[c] = WAITING; age[c] = 0;
	reply[c] = 0; awaits_xadd[c] = 0; notification_has_last_stamp[c] = 0; ticket_has_last_stamp[c] = 0
}

inline hold(c, fence) {
	for (i : 0 .. N - 1) { assert(!IS_VALID(i)) };
#ifndef NO_FENCES
	assert(fence > largest_fence); largest_fence = fence;
#endif
	state[c] = HOLDING
}

#ifdef ANY_STAMP
#define HAS_LATEST_STAMP(c) true
#else
#define HAS_LATEST_STAMP(c) notification_has_last_stamp[c]
#endif
#if defined(FROM_NOTIFICATION)
#define AGE_BY_NOTIFICATION(c) 0
#elif defined(WHOLE_TTL)
#define AGE_BY_NOTIFICATION(c) age[c]
#else
#define AGE_BY_NOTIFICATION(c) (age[c] + TTL - TICKET)
#endif
#define IS_ACQUIRING(c) (state[c] == TRYING || state[c] == WAITING)

#define me _pid
active [N] proctype client() {
end:	do
	:: atomic {
	   if
	   /* The client's own steps. */
	   :: state[me] == IDLE -> state[me] = TRYING
	   :: state[me] == IDLE || IS_ACQUIRING(me) -> send_acquire(me)
	   :: reply[me] != 0 && age[me] < TTL -> hold(me, reply[me])
	   :: state[me] == WAITING && notification[me] != 0 && HAS_LATEST_STAMP(me) && AGE_BY_NOTIFICATION(me) < TTL ->
	      age[me] = AGE_BY_NOTIFICATION(me); hold(me, notification[me])
	   :: IS_ACQUIRING(me) || state[me] == HOLDING -> state[me] = RELEASED; sent_release[me] = 1; age[me] = 0
#ifdef REUSE_TOKEN
	   :: state[me] == RELEASED -> send_acquire(me)
#endif
#ifndef NO_KILLS
	   /* A waiter is killed. Any other crash is a freeze that never ends. */
	   :: state[me] == WAITING && ticket_has_channel[me] && holder != me -> state[me] = KILLED; age[me] = 0
#endif

	   /* The server executes one of the client's requests. */
	   :: state[me] != IDLE && state[me] != KILLED && holder == NOBODY ->   /* the plain SET NX */
	      set_lock(me, TTL); may_block_for[me] = TTL; awaits_xadd[me] = (state[me] == TRYING)
	   :: awaits_xadd[me] -> awaits_xadd[me] = 0; reply[me] = NEW_FENCE(1)
	   :: state[me] == WAITING -> run_acquire(me, true)
	   :: state[me] != IDLE && state[me] != TRYING && state[me] != KILLED -> run_acquire(me, false)
	   :: sent_release[me] -> run_release(me)
	   fi;
	   end_step();
	   assert(holder >= NOBODY || (state[holder] != KILLED && lease_left <= may_block_for[holder]))
	   }
	od
}

active proctype time() {
end:	do
	:: atomic {
	   for (i : 0 .. N - 1) {
		if :: (IS_ACQUIRING(i) || state[i] == HOLDING) && age[i] < TTL -> age[i]++ :: else fi;
		if :: ticket_left[i] > 0 -> ticket_left[i]-- :: else fi;
		if :: may_block_for[i] > 0 -> may_block_for[i]-- :: else fi
	   };
	   if :: lease_left > 0 -> lease_left-- :: else fi;
	   if :: lease_left == 0 -> holder = NOBODY :: else fi;
	   end_step()
	   }
	od
}
