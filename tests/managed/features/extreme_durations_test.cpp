// Durations such as hours::max() saturate. UndefinedBehaviorSanitizer also checks these tests for overflows.

namespace tranca::testing {
namespace {

constexpr auto forever = std::chrono::hours::max();
static_assert(timespan{forever} == milliseconds::max() && timespan{-forever} == milliseconds::min());
static_assert(std::is_convertible_v<std::atomic<milliseconds>&, timespan>);

using ExtremeDuration = redis_fixture;

TEST_F(ExtremeDuration, MeansNeverAsAnInterval) {
    const client redis{endpoint{.host = "localhost", .port = server.port(), .check_every = forever},
                       {.max_idle_time = forever}};
    const auto held = mutex{redis, "thing", {.ttl = 1s, .max_hold = forever}}.acquire();
    EXPECT_TRUE(throughout(2s, [&] { return static_cast<bool>(held); }));
}

TEST_F(ExtremeDuration, IsRejectedAsATtlInsteadOfWrappingAround) {
    const std::chrono::seconds wraps_to_a_minute{(std::int64_t{1} << 61) + 60};
    const client redis{server.url()};
    EXPECT_TRUE(fails_with(errc::invalid_argument, "100 years", [&] {
        return mutex{redis, "thing", {.ttl = wraps_to_a_minute}};
    }));
    auto held = mutex{redis, "thing"}.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "100 years", [&] { return held.extend(wraps_to_a_minute); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, "100 years", [&] { return held.hand_off(wraps_to_a_minute); }));
}

TEST_F(ExtremeDuration, KeepsALockAndAnAsynchronousWaitGoing) {
    const client redis{server.url()};
    const mutex lock{redis, "thing"};
    EXPECT_EQ(lock.acquire().release_after(forever), release_result::released);
    async::event_queue events;
    async::acquire(lock, forever, events.executor(), [](const std::exception_ptr&, async::guard) {});
    EXPECT_TRUE(wait_until_queued(1));
}

}  // namespace
}  // namespace tranca::testing
