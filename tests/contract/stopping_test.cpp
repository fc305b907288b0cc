// A stop request ends a wait at once and leaves nothing behind.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class Stopping : public contract {
protected:
    /// Asks to stop once an attempt was made in vain, and remembers when.
    [[nodiscard]] std::jthread stop_after_a_refusal() {
        return std::jthread{[this] {
            EXPECT_TRUE(wait_for_busy_reply());
            stopped_at = clock::now();
            stop.request_stop();
        }};
    }

    /// For how long the wait went on after the request. A waiter wakes up by itself only every 3 s.
    [[nodiscard]] clock::duration lateness() const { return clock::now() - stopped_at; }

    std::stop_source stop;
    clock::time_point stopped_at{clock::time_point::max()};
};

TEST_P(Stopping, BeforehandSendsNothing) {
    const auto primitive = make();
    warm_up(primitive);
    stop.request_stop();
    record_commands();
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.acquire(stop.get_token()); }));
    EXPECT_TRUE(primitive.try_acquire_for(10s, stop.get_token()).empty());
    EXPECT_TRUE(primitive.try_acquire_until(clock::now() + 10s, stop.get_token()).empty());
    EXPECT_THAT(commands_sent(), IsEmpty());
}

TEST_P(Stopping, MakesAcquireThrow) {
    occupy();
    reset_stats();
    const auto primitive = make();
    const auto other = stop_after_a_refusal();
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.acquire(stop.get_token()); }));
    EXPECT_LT(lateness(), 1500ms);
    EXPECT_TRUE(is_foreign());
}

TEST_P(Stopping, MakesATimedWaitReturnBusy) {
    occupy();
    reset_stats();
    const auto primitive = make();
    const auto other = stop_after_a_refusal();
    EXPECT_TRUE(primitive.try_acquire_for(1h, stop.get_token()).empty());
    EXPECT_LT(lateness(), 1500ms);
    EXPECT_TRUE(is_foreign());
}

TEST_P(Stopping, EndsAWaitDuringATemporaryServerError) {
    const auto primitive = make();
    warm_up(primitive);
    auto refusing = inject(disk_error);
    const std::jthread other{[&] {
        auto own = masters.front().server.raw();
        EXPECT_TRUE(eventually(10s, [&] { return std::stoll(own.info("total_error_replies")) >= 1; }));
        stopped_at = clock::now();
        stop.request_stop();
    }};
    EXPECT_TRUE(primitive.try_acquire_for(1h, stop.get_token()).empty());
    EXPECT_LT(lateness(), 1500ms);
    refusing.end();
    EXPECT_TRUE(primitive.try_acquire());
}

TEST_P(Stopping, AfterwardsLeavesTheGuardAlone) {
    const auto held = make().try_acquire_for(10s, stop.get_token());
    ASSERT_TRUE(held);
    stop.request_stop();
    EXPECT_TRUE(held);
    EXPECT_FALSE(held.lost().stop_requested());
}

OVER_SAMPLE(Stopping);

class ClosingClient : public contract {};
OVER_SAMPLE(ClosingClient);

TEST_P(ClosingClient, EndsEveryWait) {
    occupy();
    reset_stats();
    std::optional closing{connect()};
    const auto primitive = make_on(*closing);
    std::jthread other{[&] {
        EXPECT_TRUE(wait_for_busy_reply());
        closing.reset();
    }};
    const stopwatch since_start;
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.acquire(); }));
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.try_acquire_for(1h); }));
    other.join();
    EXPECT_LT(since_start.elapsed(), 5s);
    EXPECT_TRUE(is_foreign());
}

TEST_P(ClosingClient, LeavesItsGuardsInForce) {
    event_log log;
    std::optional closing{connect("", log.options())};
    auto held = make_on(*closing).acquire();
    closing.reset();
    EXPECT_TRUE(held);
    EXPECT_TRUE(held.extend());
    EXPECT_FALSE(held.lost().stop_requested());
    EXPECT_EQ(holders(), 1);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(log.size(), 0u) << log.text();
}

TEST_P(ClosingClient, IsMovedWithItsPrimitivesAndGuards) {
    auto first = connect();
    const auto primitive = make_on(first);
    const auto rival = rival_on(first);
    auto held = primitive.acquire();
    client second{std::move(first.front())};
    EXPECT_TRUE(rival.try_acquire_for(0ms).empty());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(primitive.try_acquire_for(0ms));
    second = client{where.tcp().url()};  // ends what the old one had
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.try_acquire_for(0ms); }));
}

}  // namespace
}  // namespace tranca::testing
