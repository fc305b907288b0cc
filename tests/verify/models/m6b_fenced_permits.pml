/* M6b: the fences of a numbered semaphore with LIMIT permits. Each lease may end at any time.
 * MODE   0: the resource keeps one largest fence, and refuses holders that still have their permit
 *        1: it keeps one for each permit number (guard::permits())
 * Checks: nobody is refused whose permit was not granted again. */
#ifndef LIMIT
#define LIMIT 2
#endif
#ifndef N
#define N 3
#endif
byte permit[LIMIT]; byte ctr = 0; byte mx[LIMIT]; byte gen[LIMIT];
#if LIMIT==2
active proctype lapse() { end: do :: atomic { permit[0] != 0 -> permit[0] = 0 } :: atomic { permit[1] != 0 -> permit[1] = 0 } od }
#endif
proctype client(byte me) {
	byte s, tok; bit ok; byte w = 2; byte rounds = 2;
again:	atomic { (permit[0] == 0 || permit[1] == 0) -> if :: permit[0] == 0 -> s = 0 :: else -> s = 1 fi;
	  permit[s] = me + 1; ctr++; tok = ctr; gen[s] = tok };
	w = 2;
	do :: w > 0 -> w--;
	   atomic {
#if MODE==0
	     if :: tok >= mx[0] -> mx[0] = tok; ok = 1 :: else -> ok = 0 fi;
	     assert(ok || permit[s] != me + 1)        /* it still has its permit */
#else
	     if :: tok >= mx[s] -> mx[s] = tok; ok = 1 :: else -> ok = 0 fi;
	     assert(ok || gen[s] != tok)            /* its permit was granted again */
#endif
	   }
	:: else -> break
	od;
	atomic { if :: permit[s] == me + 1 && gen[s] == tok -> permit[s] = 0 :: else fi };
	rounds--; if :: rounds > 0 -> goto again :: else fi
}
init { atomic { byte i = 0; do :: i < N -> run client(i); i++ :: else -> break od } }
