/* Models how the holder of a redlock extends its lease on three independent masters (majority_store::run_extension()).
 *
 * CLAIM    SET NX on all masters. A majority in time gives the lock.
 * EXTEND   A master that has the holder's key resets its TTL. A majority before the old lease ends wins the extension.
 * RESTORE  After a won extension, SET NX on the masters that have not confirmed it.
 *
 * A request that has been sent may run at any later time, in any order, repeatedly or never, and its reply may be lost.
 * A master that loses its data and stays down for a TTL looks like one that gets no request for that long.
 *
 * The rival represents all other clients, with their own extensions and restores. Its key may appear on any free master
 * and vanish at any time, and it has the lock whenever a majority has its key.
 *
 * Properties: the rival never has the lock while the holder's lease is valid (exclusion), and the holder wins no
 * extension after the rival has had the lock (no revival).
 *
 * README.md describes the switches. */
/* search: depth first */
#define TTL 3

/* A set of masters is a bit mask. */
#define ALL 7
#define ONLY(master) (1 << master)
#define IS_MAJORITY(set) (set == 3 || set >= 5)

mtype = { NOBODY, HOLDER, RIVAL, CLAIM, EXTEND, IDLE };

/* The masters. */
mtype owner[3] = NOBODY;
byte key_left[3];               /* of the holder's key */

/* The holder, which counts only the replies to its last request. */
mtype round = CLAIM;
byte votes;                     /* the masters that have said yes in this round */
byte age;                       /* of this round, and TTL at most */
byte valid_for;
byte may_set = ALL;             /* the masters on which one of its SET NX may still run */
bit has_extended;               /* and so an extension may still run on any master */

/* What the properties need to know. */
bit was_taken;                  /* the rival has had the lock since the holder got it */
bit was_deleted;
bit overlaps_deletion;          /* this round may have collected its votes before the deletion */

#define RIVAL_HAS_LOCK ((owner[0] == RIVAL) + (owner[1] == RIVAL) + (owner[2] == RIVAL) >= 2)

#ifdef FROM_REPLY
#define LEASE TTL
#else
#define LEASE (TTL - age)
#endif
#ifdef LATE_EXTENSION
#define IS_IN_TIME true
#else
#define IS_IN_TIME (valid_for > 0)
#endif
#ifdef SET_UNDER_WAY
#define MAY_DELETE true
#else
#define MAY_DELETE (may_set == 0)
#endif

/* The request may belong to the current round, or be a late one whose reply nobody reads. */
inline reply_in(its_round) {
	if
	:: round == its_round -> votes = votes | ONLY(master)
	:: skip
	fi
}

inline restore() { may_set = may_set | (ALL & ~votes) }

inline end_round() { round = IDLE; votes = 0; age = TTL; overlaps_deletion = 0 }

inline count_down(time) { time = (time > 0 -> time - 1 : 0) }

inline drop_expired_keys() {
	for (master : 0 .. 2) {
		owner[master] = (owner[master] == HOLDER && key_left[master] == 0 -> NOBODY : owner[master])
	}
}

active proctype steps() {
	byte master;                /* 0 between steps */
end:	do
	:: atomic {
	   if :: master = 0 :: master = 1 :: master = 2 fi;
	   if
	   /* The holder. */
	   :: round == CLAIM && IS_MAJORITY(votes) -> valid_for = LEASE; end_round()
	   :: round == IDLE && valid_for > 0 -> round = EXTEND; age = 0; has_extended = 1
	   :: round == EXTEND && IS_MAJORITY(votes) && IS_IN_TIME ->
	      assert(!was_taken || overlaps_deletion);
	      valid_for = LEASE; restore(); end_round()
	   :: round == EXTEND ->        /* the extension fails */
#ifdef RESTORE_UNDECIDED
	      restore();
#endif
	      end_round()

	   /* A master runs one of the holder's requests, or has seen the last SET NX. */
	   :: (may_set & ONLY(master)) && owner[master] == NOBODY ->
	      owner[master] = HOLDER; key_left[master] = TTL; reply_in(CLAIM)
	   :: has_extended && owner[master] == HOLDER -> key_left[master] = TTL; reply_in(EXTEND)
	   :: may_set = may_set & ~ONLY(master)

	   /* The rival. */
	   :: owner[master] == NOBODY -> owner[master] = RIVAL; was_taken = was_taken || (round != CLAIM && RIVAL_HAS_LOCK)
	   :: owner[master] == RIVAL -> owner[master] = NOBODY

#ifdef DELETE
	   /* An operator deletes the holder's key on all masters. */
	   :: round != CLAIM && !was_deleted && MAY_DELETE ->
	      was_deleted = 1; overlaps_deletion = (round == EXTEND);
	      for (master : 0 .. 2) { key_left[master] = 0 }
	      drop_expired_keys()
#endif

	   /* Time passes. */
	   :: age = (age < TTL -> age + 1 : TTL);
	      count_down(valid_for);
	      for (master : 0 .. 2) { count_down(key_left[master]) }
	      drop_expired_keys()
	   fi;
	   assert(!RIVAL_HAS_LOCK || valid_for == 0 || was_deleted);
	   master = 0
	   }
	od
}
