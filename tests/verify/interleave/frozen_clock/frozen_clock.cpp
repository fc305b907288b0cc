// Preloaded into redis-server to stop the clock behind TIME and key expiry. Otherwise leases and tickets would expire
// whenever the machine stalls, and the outcome of a schedule would depend on how fast it runs.
#include "frozen_clock.hpp"

#include <sys/time.h>

// Defined by its symbol name, because C libraries disagree about the signature.
[[gnu::visibility("default")]] int frozen_gettimeofday(timeval* result, void* zone) __asm__("gettimeofday");

int frozen_gettimeofday(timeval* result, void*) {
    if (result != nullptr) *result = {.tv_sec = tranca::interleave::server_time_ms / 1'000, .tv_usec = 0};
    return 0;
}
