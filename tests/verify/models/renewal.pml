/* Models how a guard measures its lease (acquirable::attempt() and guard::extend(), which renewing_guard calls).
 *
 * One client acquires the lock with one owner token, and keeps extending it. The server may execute any request that
 * was ever sent, at any time, in any order, repeatedly or never. A second client takes the lock if it is free.
 *
 * Property: the second client never has the lock while the first considers its lease valid.
 *
 * Each of these switches introduces a bug or a misuse:
 * FROM_REPLY   The lease counts from the arrival of the reply, and not from before the request.
 * FROM_RESEND  The lease counts from a repeated acquire, which finds its own lock and leaves the TTL as it is.
 * ANY_OWNER    An extension does not compare the owner token.
 * SHORTER_TTL  Somebody extends the same owner token through a lock object with a shorter TTL. */
#define TTL 4

mtype = { NOBODY, FIRST, SECOND };

/* The server. */
mtype holder = NOBODY;
byte key_left;

/* The first client, which reads only the reply to its last request. */
byte valid_for;
byte age;                       /* of the last request, and TTL at most */
bit is_extending, has_reply;

#ifdef FROM_REPLY
#define LEASE TTL
#else
#define LEASE (TTL - age)
#endif
#ifdef ANY_OWNER
#define MAY_EXTEND (holder != NOBODY)
#else
#define MAY_EXTEND (holder == FIRST)
#endif

/* The request may be the last one, or a late copy of an earlier one. */
inline reply_if(may_be_last) { if :: may_be_last -> has_reply = 1 :: skip fi }

active proctype steps() {
end:	do
	:: atomic {
	   if
	   /* The first client. */
	   :: has_reply -> valid_for = LEASE; has_reply = 0
	   :: valid_for > 0 -> is_extending = 1; age = 0; has_reply = 0
#ifdef FROM_RESEND
	   :: !is_extending -> age = 0; has_reply = 0
#endif

	   /* The server. */
	   :: holder == NOBODY -> holder = FIRST; key_left = TTL; reply_if(!is_extending)
	   :: holder == FIRST -> reply_if(!is_extending)
	   :: is_extending && MAY_EXTEND -> key_left = TTL; reply_if(is_extending)
#ifdef SHORTER_TTL
	   :: holder == FIRST -> key_left = TTL / 2
#endif
	   :: holder == NOBODY -> holder = SECOND; key_left = TTL

	   /* Time passes. */
	   :: if :: age < TTL -> age++ :: else fi;
	      if :: valid_for > 0 -> valid_for-- :: else fi;
	      if :: key_left > 1 -> key_left-- :: else -> key_left = 0; holder = NOBODY fi
	   fi;
	   assert(holder != SECOND || valid_for == 0)
	   }
	od
}
