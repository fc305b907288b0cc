#include <tranca/managed/detail/util/lease_clock.hpp>

#include <atomic>

#include <tranca/detail/system/host.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

lease_time lease_now() noexcept { return lease_time{os::time_with_suspensions()}; }

// Returns the lease clock minus the steady clock. The delay between the two reads makes every sample too small, so the
// largest is kept. Changes below 1 ms are ignored so that successive conversions agree.
static clock::duration time_suspended() noexcept {
    static std::atomic<clock::duration> known{clock::duration::min()};
    const auto with_suspensions = lease_now().time_since_epoch();
    const auto reading = with_suspensions - clock::now().time_since_epoch();
    if (reading - milliseconds{1} > known.load()) known = reading;
    return known;
}

lease_clock_offset::lease_clock_offset() noexcept : offset_(time_suspended()) {}

clock::time_point steady_time_of(lease_time time) noexcept {
    if (time == lease_time::max()) return clock::time_point::max();
    return clock::time_point{time.time_since_epoch() - time_suspended()};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
