/* Models the fencing tokens of a numbered semaphore with LIMIT permits, whose leases may expire at any time.
 *
 * Property: the resource rejects a client only if its permit has since been granted to another.
 *
 * MODE=0  The resource stores a single largest fencing token, and therefore rejects valid holders.
 * MODE=1  The resource stores one for each permit number (guard::permit_numbers()). */
#ifndef LIMIT
#define LIMIT 2
#endif
#ifndef N
#define N 3
#endif
byte permit[LIMIT]; byte counter = 0; byte largest[LIMIT]; byte latest_grant[LIMIT];
#if LIMIT==2
active proctype expire() { end: do :: atomic { permit[0] != 0 -> permit[0] = 0 } :: atomic { permit[1] != 0 -> permit[1] = 0 } od }
#endif
proctype client(byte me) {
	byte s, token; bit ok; byte w = 2; byte rounds = 2;
again:	atomic { (permit[0] == 0 || permit[1] == 0) -> if :: permit[0] == 0 -> s = 0 :: else -> s = 1 fi;
	  permit[s] = me + 1; counter++; token = counter; latest_grant[s] = token };
	w = 2;
	do :: w > 0 -> w--;
	   atomic {
#if MODE==0
	     if :: token >= largest[0] -> largest[0] = token; ok = 1 :: else -> ok = 0 fi;
	     assert(ok || permit[s] != me + 1)        /* a current holder must be accepted */
#else
	     if :: token >= largest[s] -> largest[s] = token; ok = 1 :: else -> ok = 0 fi;
	     assert(ok || latest_grant[s] != token)            /* only a superseded holder may be rejected */
#endif
	   }
	:: else -> break
	od;
	atomic { if :: permit[s] == me + 1 && latest_grant[s] == token -> permit[s] = 0 :: else fi };
	rounds--; if :: rounds > 0 -> goto again :: else fi
}
init { atomic { byte i = 0; do :: i < N -> run client(i); i++ :: else -> break od } }
