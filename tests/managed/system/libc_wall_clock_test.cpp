// Tests that jumps of the wall clock affect neither leases nor timeouts, whereas the time for which the machine is
// suspended counts against a lease.
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

namespace {

std::atomic<std::int64_t> seconds_ahead{0}, seconds_suspended{0};

}  // namespace

// Interposes the C library's function for this program and the libraries that it loads.
extern "C" int clock_gettime(clockid_t which, timespec* now) noexcept {
    const auto result = ::syscall(SYS_clock_gettime, which, now);
    if (which == CLOCK_REALTIME || which == CLOCK_REALTIME_COARSE) now->tv_sec += seconds_ahead.load();
    if (which == CLOCK_BOOTTIME) now->tv_sec += seconds_suspended.load();
    return static_cast<int>(result);
}

namespace tranca::testing {
namespace {

/// A clock jump affects the whole process, so each test exercises all primitives at once.
class WallClock : public redis_fixture {
protected:
    ~WallClock() override { seconds_ahead = 0; }

    [[nodiscard]] static std::vector<acquirable> locks(const client& redis) {
        constexpr lease_options lease{.ttl = 1s};
        return {mutex{redis, "mutex", {LEASE_FIELDS(lease)}},
                mutex{redis, "fair mutex", {LEASE_FIELDS(lease), .fairness = fairness::strict}},
                semaphore{redis, "semaphore", 1, {LEASE_FIELDS(lease)}},
                shared_mutex{redis, "shared mutex", {LEASE_FIELDS(lease)}},
                multi_mutex{redis, {"one", "other"}, {LEASE_FIELDS(lease)}}};
    }
    [[nodiscard]] static std::vector<guard> acquire_all(const client& redis) {
        std::vector<guard> held;
        for (const auto& lock : locks(redis))
            held.push_back(lock.acquire());
        return held;
    }

    const client redis{server.url()};
    const client other{server.url()};
};

TEST_F(WallClock, InterposedClockJumps) {
    const auto before = std::chrono::system_clock::now();
    seconds_ahead = 300;
    EXPECT_GT(std::chrono::system_clock::now() - before, 299s);
    seconds_ahead = -300;
    EXPECT_LT(std::chrono::system_clock::now() - before, -299s);
}

// The leases must stay valid for more than two TTLs after each jump, which shows that they are still renewed on time.
TEST_F(WallClock, JumpDoesNotAffectLeases) {
    for (const int jump : {300, -300}) {
        auto held = acquire_all(redis);
        const auto is_held = [](const guard& lease) { return lease && !lease.lost().stop_requested(); };
        seconds_ahead += jump;
        EXPECT_TRUE(throughout(2'100ms, [&] { return std::ranges::all_of(held, is_held); })) << jump;
        for (const auto& lock : locks(other))
            EXPECT_TRUE(lock.try_acquire().empty()) << lock.main_key().bytes();
        for (auto& lease : held)
            EXPECT_EQ(lease.release(), release_result::released);
    }
}

TEST_F(WallClock, JumpDoesNotAffectTimeouts) {
    for (const int jump : {300, -300}) {
        const auto held = acquire_all(redis);
        std::vector<std::jthread> waiters;
        for (const auto& lock : locks(other))
            waiters.emplace_back([lock, jump] {
                const stopwatch since_start;
                EXPECT_TRUE(lock.try_acquire_for(1'500ms).empty());
                EXPECT_GE(since_start.elapsed(), 1'500ms) << jump;
                EXPECT_LT(since_start.elapsed(), 3s) << jump;
            });
        EXPECT_TRUE(wait_until_queued(waiters.size()));
        seconds_ahead += jump;
    }
}

TEST_F(WallClock, UnsetClockLeavesNoQuorumLockBehind) {
    const quorum_mutex lock{{redis}, "thing", {.time_limit = 5s}};
    seconds_ahead = 1'000 - std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
    EXPECT_TRUE(fails_with(errc::invalid_argument, "clock", [&] { return lock.try_acquire(); }));
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

// While the machine is suspended, CLOCK_BOOTTIME advances but the steady clock does not.
using Suspension = WallClock;

TEST_F(Suspension, EndsTheLeasesThatItOutlasts) {
    const auto brief = mutex{redis, "brief", {.ttl = 60s}}.acquire();
    const auto lasting = mutex{redis, "lasting", {.ttl = 1h}}.acquire();
    const auto end = lasting.safe_until();
    const loss_watch loss{brief};
    seconds_suspended += 120;
    EXPECT_FALSE(brief);
    EXPECT_TRUE(loss.reported_within(generous_timeout));
    EXPECT_TRUE(lasting);
    EXPECT_LT(lasting.safe_until(), end - 119s);
    EXPECT_TRUE(mutex(redis, "later").try_acquire());
}

TEST_F(Suspension, DuringARequestCountsAgainstItsGrant) {
    tcp_proxy proxy{server.tcp()};
    const client with_long_timeout{proxy.url() + "?command_timeout=20s"};
    proxy.hold_reply("SET");
    auto result = std::async(std::launch::async, [&] { return mutex{with_long_timeout, "thing"}.try_acquire(); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    seconds_suspended += 120;
    proxy.forward_held();
    const auto held = result.get();
    EXPECT_FALSE(held);
}

}  // namespace
}  // namespace tranca::testing
