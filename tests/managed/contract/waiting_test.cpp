// Tests acquire timeouts. A zero timeout makes exactly one attempt, and a longer wait ends at its deadline.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Waiting : public contract {
protected:
    /// Holds the lock through another client until an attempt has found it busy.
    [[nodiscard]] std::jthread hold_until_busy_reply() {
        auto held = rival_on(elsewhere, {.ttl = 60s}).acquire();
        reset_stats();
        return std::jthread{[this, held = std::move(held)]() mutable {
            EXPECT_TRUE(wait_for_busy_reply());
            EXPECT_EQ(held.release(), release_result::released);
        }};
    }

    // hand_off() and adopt() each run the command that attempts() counts.
    const std::int64_t commands_per_grant = subject.is_adopted ? 3 : 1;

private:
    const clients elsewhere = connect();
};

TEST_P(Waiting, ZeroTimeoutMakesExactlyOneAttempt) {
    const auto primitive = make();
    warm_up(primitive);
    for (const bool is_busy : {false, false, true, true}) {
        if (is_busy) occupy();
        reset_stats();
        const auto held = primitive.try_acquire_for(0ms);
        EXPECT_EQ(held.empty(), is_busy);
        EXPECT_EQ(attempts(), is_busy ? 1 : commands_per_grant);
    }
}

TEST_P(Waiting, PastDeadlineMakesExactlyOneAttempt) {
    const auto primitive = make();
    warm_up(primitive);
    for (const auto past : {clock::time_point::min(), clock::time_point{}, clock::now() - 1s, clock::now()}) {
        reset_stats();
        const auto held = primitive.try_acquire_until(past);
        EXPECT_TRUE(held);
        EXPECT_EQ(attempts(), commands_per_grant);
    }
    occupy();
    reset_stats();
    EXPECT_TRUE(primitive.try_acquire_until(clock::time_point::min()).empty());
    EXPECT_EQ(attempts(), 1);
}

TEST_P(Waiting, NegativeTimeoutMakesOneAttempt) {
    const auto primitive = make();
    for (const double wait : {-std::numeric_limits<double>::infinity(), -1e300, -0.5})
        EXPECT_FALSE(primitive.try_acquire_for(std::chrono::duration<double>{wait}).empty()) << wait;
    const auto held = primitive.try_acquire_for(milliseconds::min());
    EXPECT_TRUE(held);
    EXPECT_TRUE(rival().try_acquire_for(-1ms).empty());
    const std::chrono::duration<double> not_a_number{std::numeric_limits<double>::quiet_NaN()};
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return primitive.try_acquire_for(not_a_number); }));
}

TEST_P(Waiting, AcceptsADeadlineOfAnyClock) {
    using std::chrono::system_clock;
    const auto held = make().try_acquire_until(system_clock::time_point::min());
    EXPECT_TRUE(held);
    const auto deadline = system_clock::now() + 50ms;
    EXPECT_TRUE(rival().try_acquire_until(deadline).empty());
    EXPECT_GE(system_clock::now(), deadline);
}

TEST_P(Waiting, HugeDurationsDoNotOverflow) {
    const auto primitive = make();
    using limits = std::numeric_limits<double>;
    EXPECT_TRUE(primitive.try_acquire_for(milliseconds::max()));
    EXPECT_TRUE(primitive.try_acquire_for(std::chrono::hours::max()));
    for (const double wait : {limits::infinity(), limits::max()})
        EXPECT_TRUE(primitive.try_acquire_for(std::chrono::duration<double>{wait}));
    const auto other = hold_until_busy_reply();
    EXPECT_TRUE(primitive.try_acquire_for(milliseconds::max()));
}

TEST_P(Waiting, RoundsUpSubmillisecondTimeouts) {
    occupy();
    const auto primitive = make();
    const stopwatch since_start;
    EXPECT_TRUE(primitive.try_acquire_for(std::chrono::duration<double>{1e-9}).empty());
    EXPECT_GE(since_start.elapsed(), 1ms);
}

TEST_P(Waiting, EndsAtItsDeadlineIfTheLockStaysBusy) {
    occupy();
    EXPECT_TRUE(make().try_acquire().empty());
    const stopwatch since_start;
    EXPECT_TRUE(make().try_acquire_for(60ms).empty());
    EXPECT_GE(since_start.elapsed(), 60ms);
    EXPECT_TRUE(make().try_acquire_until(clock::now() + 60ms).empty());
    EXPECT_GE(since_start.elapsed(), 120ms);
    EXPECT_LT(since_start.elapsed(), 2s);
    EXPECT_TRUE(is_foreign());
}

TEST_P(Waiting, AcquiresWhenTheLockIsReleased) {
    const auto other = hold_until_busy_reply();
    const guard held = make().acquire();
    EXPECT_TRUE(held);
    EXPECT_EQ(holders(), 1);
}

INSTANTIATE_FOR_SAMPLE(Waiting);

class WaitingWithTtl : public contract {};
INSTANTIATE_FOR_SAMPLE(WaitingWithTtl);

TEST_P(WaitingWithTtl, LeaseCountsFromTheWinningAttempt) {
    constexpr auto ttl = 1s;
    const auto start = clock::now();
    make({.ttl = ttl}).acquire().abandon();
    auto held = rival({.ttl = ttl}).try_acquire_for(generous_timeout);
    ASSERT_TRUE(held);
    EXPECT_GT(held.safe_until(), start + ttl + 200ms) << "the lease must not count from the start of the wait";
    EXPECT_LE(held.safe_until(), clock::now() + ttl - 100ms);
    EXPECT_TRUE(held.extend());
}

TEST_P(WaitingWithTtl, CountsTheLeaseFromBeforeTheRequest) {
    const auto before = clock::now();
    const auto held = make({.ttl = 10s}).try_acquire();
    const auto after = clock::now();
    ASSERT_TRUE(held);
    const auto drift_of_quorum = subject.master_count > 1 ? 102ms : 0ms;
    const auto lease = 10s - 1ms - 10ms - 1s - drift_of_quorum;  // The TTL minus precision, drift and margin.
    EXPECT_GE(held.safe_until(), before + lease);
    EXPECT_LE(held.safe_until(), after + lease);
}

}  // namespace
}  // namespace tranca::testing
