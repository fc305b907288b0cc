/* Models a protocol that adds fencing tokens to Redlock, on three independent masters.
 *
 * Each master keeps the largest number that it has seen, and rejects any that is not larger. A client has three rounds:
 * ATTEMPT  The client requests the lock and proposes a number, which becomes its fencing token if a majority grants
 *          the lock and stores the number.
 * READ     Otherwise, a client with a majority of grants requests new numbers from any majority.
 * STORE    The client proposes the largest of them plus one, under the same condition as in ATTEMPT. If that fails, it
 *          may return to READ.
 *
 * The two clients represent any two successful acquisitions. Failed attempts, requests whose replies are lost and the
 * masters' clocks can only raise a master's number, so the process `others` represents them all.
 *
 * Property: the second holder has a larger fencing token than the first.
 *
 * README.md describes the switches. */
/* search: depth first */
#ifndef MAX
#define MAX 5                   /* the largest number */
#endif
#define NOBODY 2

/* A set of masters is a bit mask. */
#define ALL 7
#define HAS(set, master) ((set >> master) & 1)
#define ADD(set, master) set = set | (1 << master)
#define IS_MAJORITY(set) (set == 3 || set >= 5)

mtype = { IDLE, ATTEMPT, READ, STORE, DONE };

/* The masters. */
byte largest[3];
byte owner[3] = NOBODY;

/* The clients. */
mtype round[2] = IDLE;
byte fence[2];
byte granted[2], counted[2];    /* sets of masters; `counted` is that of the current round */
bit must_be_larger[2];

#define me _pid
#define other (1 - _pid)

#ifdef ANY_MASTER
#define MAY_COUNT(master) true
#else
#define MAY_COUNT(master) HAS(granted[me], master)
#endif
#ifdef NO_STORE
#define LAST_ROUND READ
#else
#define LAST_ROUND STORE
#endif

inline begin() {
	round[me] = ATTEMPT;
	do :: fence[me] < MAX -> fence[me]++ :: fence[me] > 0 -> break od;
#ifdef EARLY_EXPIRY
	granted[me] = ALL; must_be_larger[me] = (round[other] == DONE)
#else
	must_be_larger[me] = 1
#endif
}

/* A client checks at the very end that the lease is still valid, so the client's keys last until this point. */
inline hold_and_release() {
	if
	:: round[other] == DONE -> assert(fence[me] > fence[other] || (!must_be_larger[me] && fence[me] != fence[other]))
	:: else
	fi;
	round[me] = DONE; granted[me] = 0; counted[me] = 0; must_be_larger[me] = 0;
	for (master : 0 .. 2) { if :: owner[master] == me -> owner[master] = NOBODY :: else fi }
}

active [2] proctype client() {
	byte master;                /* 0 between steps */
end:	do
	:: atomic {
	   if :: master = 0 :: master = 1 :: master = 2 fi;
	   if
	   /* The client's own steps. */
	   :: round[me] == IDLE -> begin()
	   :: (round[me] == ATTEMPT && IS_MAJORITY(granted[me])) || round[me] == STORE ->
	      round[me] = READ; counted[me] = 0; fence[me] = 0
	   :: round[me] == READ && IS_MAJORITY(counted[me]) -> round[me] = STORE; counted[me] = 0
	   :: (round[me] == ATTEMPT || round[me] == LAST_ROUND) && IS_MAJORITY(counted[me]) -> hold_and_release()

	   /* The master executes a command, and the client reads the reply. */
	   :: round[me] == ATTEMPT && !HAS(granted[me], master) && owner[master] == NOBODY ->
	      owner[master] = me; ADD(granted[me], master)
	   :: round[me] == ATTEMPT && HAS(granted[me], master) && largest[master] < fence[me] ->
	      largest[master] = fence[me]; ADD(counted[me], master)
	   :: round[me] == READ && !HAS(counted[me], master) && largest[master] + 1 < MAX ->
	      largest[master]++; ADD(counted[me], master);
	      if :: largest[master] >= fence[me] -> fence[me] = largest[master] + 1 :: else fi
	   :: round[me] == STORE && MAY_COUNT(master) && largest[master] < fence[me] ->
	      largest[master] = fence[me]; ADD(counted[me], master)
#ifdef COUNT_REJECTION
	   :: round[me] == STORE && MAY_COUNT(master) && largest[master] >= fence[me] -> ADD(counted[me], master)
#endif
	   :: else
	   fi;
	   master = 0
	   }
	od
}

active proctype others() {
end:	do
	:: d_step { largest[0] < MAX -> largest[0]++ }
	:: d_step { largest[1] < MAX -> largest[1]++ }
	:: d_step { largest[2] < MAX -> largest[2]++ }
#ifdef FORGET
	:: largest[0] = 0
#endif
	od
}
