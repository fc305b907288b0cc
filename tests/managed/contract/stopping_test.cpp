// Tests that a stop request cancels a wait immediately and leaves no keys behind.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Stopping : public contract {
protected:
    /// Requests a stop once an attempt has found the lock busy, and records the time.
    [[nodiscard]] std::jthread stop_after_busy_reply() {
        return std::jthread{[this] {
            EXPECT_TRUE(wait_for_busy_reply());
            stopped_at = clock::now();
            stop.request_stop();
        }};
    }

    /// Returns the time since the stop request. A waiter that missed the request would sleep for up to 3 s.
    [[nodiscard]] clock::duration time_since_stop() const { return clock::now() - stopped_at; }

    std::stop_source stop;
    clock::time_point stopped_at{clock::time_point::max()};
};

TEST_P(Stopping, BeforeTheAcquireSendsNothing) {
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
    const auto other = stop_after_busy_reply();
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.acquire(stop.get_token()); }));
    EXPECT_LT(time_since_stop(), 1500ms);
    EXPECT_TRUE(is_foreign());
}

TEST_P(Stopping, MakesATimedWaitReturnBusy) {
    occupy();
    reset_stats();
    const auto primitive = make();
    const auto other = stop_after_busy_reply();
    EXPECT_TRUE(primitive.try_acquire_for(1h, stop.get_token()).empty());
    EXPECT_LT(time_since_stop(), 1500ms);
    EXPECT_TRUE(is_foreign());
}

TEST_P(Stopping, EndsAWaitDuringATemporaryServerError) {
    const auto primitive = make();
    warm_up(primitive);
    auto write_failure = inject(disk_error);
    const std::jthread other{[&] {
        auto own = masters.front().server.raw();
        EXPECT_TRUE(eventually(10s, [&] { return std::stoll(own.info("total_error_replies")) >= 1; }));
        stopped_at = clock::now();
        stop.request_stop();
    }};
    EXPECT_TRUE(primitive.try_acquire_for(1h, stop.get_token()).empty());
    EXPECT_LT(time_since_stop(), 1500ms);
    write_failure.end();
    EXPECT_TRUE(primitive.try_acquire());
}

TEST_P(Stopping, AfterTheAcquireDoesNotAffectTheGuard) {
    const auto held = make().try_acquire_for(10s, stop.get_token());
    ASSERT_TRUE(held);
    stop.request_stop();
    EXPECT_TRUE(held);
    EXPECT_FALSE(held.lost().stop_requested());
}

INSTANTIATE_FOR_SAMPLE(Stopping);

class ClosingClient : public contract {};
INSTANTIATE_FOR_SAMPLE(ClosingClient);

TEST_P(ClosingClient, CancelsEveryWait) {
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

TEST_P(ClosingClient, LeavesItsGuardsValid) {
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

TEST_P(ClosingClient, MoveKeepsItsPrimitivesAndGuardsValid) {
    auto first = connect();
    const auto primitive = make_on(first);
    const auto rival = rival_on(first);
    auto held = primitive.acquire();
    client second{std::move(first.front())};
    EXPECT_TRUE(rival.try_acquire_for(0ms).empty());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(primitive.try_acquire_for(0ms));
    second = client{where.tcp().url()};  // Assignment closes the previous client.
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return primitive.try_acquire_for(0ms); }));
}

}  // namespace
}  // namespace tranca::testing
