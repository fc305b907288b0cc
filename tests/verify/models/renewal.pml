/* Shows why neither a renewal nor a repeated acquire may shorten the TTL of a lock (src/managed/lua/mutex_*.lua).
 *
 * One client acquires the lock and extends its lease with a short or a long TTL. The server may execute any request
 * that was ever sent, at any time, in any order, repeatedly or never. A second client takes the lock if it is free.
 *
 * Property: the second client never gets the lock while the first considers its lease valid.
 *
 * Each of these switches introduces a bug:
 * RENEWAL_SHORTENS  A renewal sets its TTL unconditionally.
 * ACQUIRE_SHORTENS  A repeated acquire sets its TTL unconditionally. */
#define SHORT 2
#define LONG 4

mtype = { NOBODY, FIRST, SECOND };

/* The server. */
mtype holder = NOBODY;
byte key_left;

/* The first client, which reads only the reply to its last request. */
byte valid_for;
byte last_ttl = SHORT, age;     /* of the last request; `age` is LONG at most */
bit is_last_acquire = 1, has_reply;
bit sent_extension[LONG + 1];   /* indexed by TTL */

#define LARGER(a, b) (a > b -> a : b)
#ifdef RENEWAL_SHORTENS
#define AFTER_EXTENSION(ttl) ttl
#else
#define AFTER_EXTENSION(ttl) LARGER(key_left, ttl)
#endif
#ifdef ACQUIRE_SHORTENS
#define AFTER_ACQUIRE SHORT
#else
#define AFTER_ACQUIRE LARGER(key_left, SHORT)
#endif

inline send_extension(ttl) { sent_extension[ttl] = 1; last_ttl = ttl; age = 0; is_last_acquire = 0; has_reply = 0 }

/* The request may be the last one, or a late copy of an earlier one. */
inline reply_if(may_be_last) { if :: may_be_last -> has_reply = 1 :: skip fi }

inline run_extension(ttl) { key_left = AFTER_EXTENSION(ttl); reply_if(!is_last_acquire && last_ttl == ttl) }

active proctype steps() {
end:	do
	:: atomic {
	   if
	   /* The first client. */
	   :: is_last_acquire && valid_for == 0 -> age = 0; has_reply = 0   /* the client retries */
	   :: valid_for > 0 -> send_extension(SHORT)
	   :: valid_for > 0 -> send_extension(LONG)
	   :: has_reply && (is_last_acquire || valid_for > 0) -> valid_for = LARGER(valid_for, last_ttl - age)

	   /* The server. */
	   :: holder != SECOND -> holder = FIRST; key_left = AFTER_ACQUIRE; reply_if(is_last_acquire)
	   :: holder == FIRST && sent_extension[SHORT] -> run_extension(SHORT)
	   :: holder == FIRST && sent_extension[LONG] -> run_extension(LONG)
	   :: holder == NOBODY -> holder = SECOND; key_left = SHORT; assert(valid_for == 0)

	   /* Time passes. */
	   :: if :: age < LONG -> age++ :: else fi;
	      if :: valid_for > 0 -> valid_for-- :: else fi;
	      if :: key_left > 1 -> key_left-- :: else -> key_left = 0; holder = NOBODY fi
	   fi
	   }
	od
}
