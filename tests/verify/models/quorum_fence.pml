/* Models the two rounds of redlock::fenced() on three independent masters.
 *
 * CLAIM   A master that is free grants the lock, raises its number and proposes that number.
 * RECORD  After a majority of grants, the client's fencing token is the largest proposal plus one. A master records it
 *         only if it has the client's key and a smaller number. A majority of records gives the lock.
 *
 * A request that has been sent may run at any later time, in any order, repeatedly or never, and its reply may be lost.
 * That includes the SET NX with which a holder restores its key after an extension. It may run on any free master, any
 * number of times and even after the release, so the model covers every policy for repeating it.
 *
 * The two clients represent any two successful acquisitions. All other attempts can only keep a master busy, which is
 * like a lost request, or raise its number, as its clock does. The process `others` represents them.
 *
 * Property: the second holder has a larger fencing token than the first.
 *
 * README.md describes the switches. */
/* search: depth first */
#ifndef MAX
#define MAX 4                   /* the largest number */
#endif
#define NOBODY 2

/* A set of masters is a bit mask. */
#define ADD(set, master) set = set | (1 << master)
#define IS_MAJORITY(set) (set == 3 || set >= 5)

/* A client is GRANTED for ever once it has had the lock, because its requests may outlive its lease. */
mtype = { CLAIM, RECORD, GRANTED };

/* The masters. */
byte largest[3];
byte owner[3] = NOBODY;

/* The clients. */
mtype round[2] = CLAIM;
byte fence[2];
byte votes[2];                  /* the set of masters that have said yes in the current round */
bit must_be_larger = 1;

#define me _pid
#define other (1 - _pid)

/* The clients are symmetric, so it is enough to let client 0 be the first holder and to stop at the second. */
#define IS_NEXT (me == 0 || round[0] == GRANTED)

#ifdef NO_RECORD
#define LAST_ROUND CLAIM
#else
#define LAST_ROUND RECORD
#endif
#ifdef ANY_OWNER
#define HAS_KEY true
#else
#define HAS_KEY (owner[master] == me)
#endif
#if defined(ACCEPT_SMALLER)
#define ACCEPTS_TOKEN true
#elif defined(ACCEPT_EQUAL)
#define ACCEPTS_TOKEN (fence[me] >= largest[master])
#else
#define ACCEPTS_TOKEN (fence[me] > largest[master])
#endif
/* A client checks at the very end that its lease is still valid, so its keys normally last until the grant. */
#ifdef EARLY_EXPIRY
#define MAY_LOSE_KEY true
#else
#define MAY_LOSE_KEY (round[me] == GRANTED)
#endif

inline raise(number, minimum) {
	number = (number < minimum -> minimum : number)
}

inline run_claim() {
	owner[master] = me;
	largest[master]++;
	if
	:: round[me] == CLAIM -> ADD(votes[me], master); raise(fence[me], largest[master] + 1)
	:: skip                     /* the reply is lost or late */
	fi
}

inline run_record() {
	raise(largest[master], fence[me]);
	if
	:: round[me] == RECORD -> ADD(votes[me], master)
	:: skip
	fi
}

inline begin_record() {
#ifdef EARLY_EXPIRY
	must_be_larger = (round[0] == GRANTED);
#endif
	round[me] = RECORD; votes[me] = 0
}

inline grant() {
	if
	:: me == 0 -> round[me] = GRANTED; votes[me] = 0
	:: else -> assert(fence[1] > fence[0] || (!must_be_larger && fence[1] != fence[0]))
	fi
}

active [2] proctype client() {
	byte master;                /* 0 between steps */
end:	do
	:: atomic {
	   if :: master = 0 :: master = 1 :: master = 2 fi;
	   if
	   /* The client's own steps. */
	   :: round[me] == LAST_ROUND && IS_MAJORITY(votes[me]) && IS_NEXT -> grant()
#ifndef NO_RECORD
	   :: round[me] == CLAIM && IS_MAJORITY(votes[me]) && fence[me] <= MAX -> begin_record()
#endif

	   /* The master's steps. */
	   :: owner[master] != other && largest[master] < MAX -> run_claim()
#ifndef NO_RECORD
	   :: round[me] != CLAIM && HAS_KEY && ACCEPTS_TOKEN -> run_record()
#endif
	   :: round[me] == GRANTED && owner[master] == NOBODY -> owner[master] = me    /* SET NX */
	   :: owner[master] == me && MAY_LOSE_KEY -> owner[master] = NOBODY            /* release or expiry */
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
