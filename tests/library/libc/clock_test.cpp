// Tests that jumps of the wall clock affect neither leases nor timeouts, whereas the time for which the machine is
// suspended counts against a lease. The replaced clock also lets a test observe a guard in the middle of a call.
#include <dlfcn.h>

#include <ctime>

#include "library/fixtures/library_fixture.hpp"

namespace {

std::atomic<std::int64_t> seconds_ahead{0}, seconds_suspended{0};
thread_local const std::function<void()>* on_clock_read = nullptr;

}  // namespace

// Interposes the function of the virtual clock or the C library, for this program and the libraries that it loads.
extern "C" int clock_gettime(clockid_t which, timespec* now) noexcept {
    static const auto next = reinterpret_cast<int (*)(clockid_t, timespec*)>(::dlsym(RTLD_NEXT, "clock_gettime"));
    if (on_clock_read != nullptr) {
        const auto* const observer = std::exchange(on_clock_read, nullptr);  // It may read the clock itself.
        (*observer)();
        on_clock_read = observer;
    }
    const int result = next(which, now);
    if (which == CLOCK_REALTIME || which == CLOCK_REALTIME_COARSE) now->tv_sec += seconds_ahead.load();
    if (which == CLOCK_BOOTTIME) now->tv_sec += seconds_suspended.load();
    return result;
}

namespace tranca::testing {
namespace {

class WallClock : public library_fixture {
protected:
    ~WallClock() override { seconds_ahead = 0; }
};

TEST_F(WallClock, InterposedClockJumps) {
    const auto before = std::chrono::system_clock::now();
    seconds_ahead = 300;
    EXPECT_GT(std::chrono::system_clock::now() - before, 299s);
    seconds_ahead = -300;
    EXPECT_LT(std::chrono::system_clock::now() - before, -299s);
}

// The lease must outlast its TTL after each jump, which shows that it is still renewed on time.
TEST_F(WallClock, JumpDoesNotAffectALease) {
    renewing_guard held{px_lock{redis, "thing", {2s}}.acquire()};
    for (const int jump : {300, -300}) {
        seconds_ahead += jump;
        EXPECT_TRUE(throughout(2'100ms, [&] { return static_cast<bool>(held); })) << jump;
    }
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(WallClock, JumpDoesNotAffectATimeout) {
    raw.set(lock_key, "another holder");
    const px_lock lock{redis, "thing"};
    for (const int jump : {300, -300}) {
        const auto jumper = call_after(100ms, [jump] { seconds_ahead += jump; });
        EXPECT_TRUE(takes_between(500ms, 30s, [&] { EXPECT_TRUE(lock.try_acquire_for(500ms).empty()); })) << jump;
    }
}

// While the machine is suspended, CLOCK_BOOTTIME advances but the steady clock does not.
using Suspension = library_fixture;

TEST_F(Suspension, EndsTheLeasesThatItOutlasts) {
    const auto brief = px_lock{redis, "brief", {60s}}.acquire();
    const renewing_guard renewed{px_lock{redis, "renewed", {60s}}.acquire()};
    const auto lasting = px_lock{redis, "lasting", {1h}}.acquire();
    const auto end = lasting.safe_until();
    seconds_suspended += 120;
    EXPECT_FALSE(brief);
    EXPECT_FALSE(renewed);
    EXPECT_TRUE(lasting);
    EXPECT_LT(lasting.safe_until(), end - 119s);
    const auto later = px_lock{redis, "later"}.try_acquire();
    EXPECT_TRUE(later);
}

TEST_F(Suspension, DuringARequestCountsAgainstItsGrant) {
    const px_lock lock{proxied, "thing", {1h}};
    proxy.hold_reply("SET");
    auto result = in_background([&] { return lock.try_acquire(); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    seconds_suspended += 1'800;
    proxy.forward_held();
    const auto held = result.get();
    EXPECT_TRUE(held);
    EXPECT_LT(held.safe_until(), clock::now() + 1'800s);
}

using SafeUntil = library_fixture;

TEST_F(SafeUntil, IsNotPostponedByAPauseBetweenItsTwoClocks) {
    const auto postponement = [](const auto& held) {
        const auto end = held.safe_until();
        const std::function<void()> pause = [] { std::this_thread::sleep_for(1s); };
        on_clock_read = &pause;
        const auto disturbed = held.safe_until();
        on_clock_read = nullptr;
        return disturbed - end;
    };
    const px_lock lock{redis, "thing", {1h}};
    EXPECT_LT(postponement(lock.acquire()), 500ms);
    EXPECT_LT(postponement(renewing_guard{lock.acquire()}), 500ms);
}

using FailedCommit = library_fixture;

// Another thread may test a renewing_guard at any moment. Instead of racing with the commit, this test looks whenever
// the commit reads the clock, which it does before each change of the lease.
TEST_F(FailedCommit, DoesNotMakeALostGuardTrueForAMoment) {
    renewing_guard held{px_lock{redis, "thing", {1h}}.acquire()};
    raw.del(lock_key);
    std::vector<bool> states{static_cast<bool>(held)};
    const std::function<void()> record_change = [&] {
        const bool state = static_cast<bool>(held);
        if (state != states.back()) states.push_back(state);
    };
    on_clock_read = &record_change;
    EXPECT_THROW(held.commit({{"INCR", "done"}}), lease_lost);
    on_clock_read = nullptr;
    EXPECT_THAT(states, ElementsAre(true, false));
}

}  // namespace
}  // namespace tranca::testing
