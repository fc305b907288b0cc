// Stage 5, fair_semaphore. counting_semaphore_test.cpp covers what the semaphores of the book share.
#include <array>
#include <deque>

#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

using FairSemaphore = stage_fixture;

TEST_F(FairSemaphore, TakesANumberAndRanksByItInASecondTransaction) {
    wall = std::chrono::system_clock::time_point{100s};
    const fair_semaphore permits{proxied, "thing", 1, {.ttl = 10s, .now = clock_at(0ms)}};
    const std::vector<std::string> expected{"MULTI",
                                            "ZREMRANGEBYSCORE thing -inf 90000000e-6",
                                            "ZINTERSTORE thing:owner 2 thing:owner thing WEIGHTS 1 0",
                                            "INCR thing:counter",
                                            "EXEC",
                                            "MULTI",
                                            "ZADD thing 100000000e-6 OWNER",
                                            "ZADD thing:owner 1 OWNER",
                                            "ZRANK thing:owner OWNER",
                                            "EXEC"};
    EXPECT_EQ(commands_of_attempt(permits), expected);
}

TEST_F(Overtaking, ExceedsTheLimitOfAFairSemaphore) {
    EXPECT_EQ(holders(fair_semaphore{proxied, "thing", 1}, fair_semaphore{redis, "thing", 1}), 2);
    EXPECT_EQ(holders(guarded(proxied), guarded(redis)), 1);
}

// Every client takes its number before any is ranked. They are then ranked in reverse, so each one comes first.
TEST_F(Overtaking, AdmitsAnyNumberOfClientsToAFairSemaphore) {
    constexpr std::size_t clients = 8;
    std::deque<tcp_proxy> proxies;
    std::array<checked_future<guard>, clients> attempts;
    for (auto& attempt : attempts) {
        auto& own_proxy = proxies.emplace_back(server.tcp());
        own_proxy.hold(nth(2, "MULTI"));
        const fair_semaphore permits{connection{own_proxy.url()}, "thing", 1};
        attempt = in_background([permits] { return permits.try_acquire(); });
        ASSERT_TRUE(own_proxy.wait_until_held(generous_timeout));
    }

    std::array<guard, clients> permits;
    for (std::size_t ranked = 0; ranked < clients; ++ranked) {
        const auto client = clients - 1 - ranked;
        proxies[client].forward_held();
        permits[client] = attempts[client].get();
    }
    for (const auto& permit : permits)
        EXPECT_TRUE(permit);
    EXPECT_EQ(redis.command("ZCARD", "thing").integer(), clients);
}

// Scores are doubles, so two numbers above 2^53 could get the same one.
TEST_F(FairSemaphore, ReportsAnOverflowOfItsCounterAndLeavesNothing) {
    const fair_semaphore permits{redis, "thing", 1};
    raw.set("thing:counter", std::to_string((std::int64_t{1} << 53) - 1));
    EXPECT_TRUE(is_granted(permits.try_acquire()));
    EXPECT_TRUE(fails_with(errc::server, "overflowed", [&] { return permits.try_acquire(); }));
    EXPECT_THAT(raw.keys(), ElementsAre("thing:counter"));
}

}  // namespace
}  // namespace tranca::testing
