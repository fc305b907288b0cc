// Tests that a waiter sends few requests, and survives lost connections and server restarts.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

using MutexWaiting = mutex_fixture;

TEST_F(MutexWaiting, DoesNotPollAndLeavesOnlyTheFencingTokenKey) {
    const auto other = simulated_process();
    other->lock.acquire().release();  // Completes the one-time permission check.
    for (const bool never_expires : {false, true}) {
        occupy(60s);
        if (never_expires) raw.set(lock_key, occupant);
        waiter next{other->lock};
        ASSERT_TRUE(wait_until_subscribed(1));
        monitor_reader monitor{server};
        ASSERT_TRUE(throughout(1s, [&] { return !next.is_done(); }));
        EXPECT_LE(monitor.take_names().size(), 1u);
        vacate();
        EXPECT_TRUE(next.granted_within(wake_timeout));
    }
    EXPECT_TRUE(eventually(5s, [&] { return raw.keys() == std::vector<std::string>{fence_key}; }))
        << ::testing::PrintToString(raw.keys());
}

TEST_F(MutexWaiting, ManyWaitersSurviveLostConnectionsAndARestart) {
    occupy();
    std::vector<std::unique_ptr<other_process>> others;
    std::vector<std::unique_ptr<waiter>> waiters;
    for (int i = 0; i < 8; ++i) {
        others.push_back(simulated_process());
        waiters.push_back(std::make_unique<waiter>(others.back()->lock));
    }
    ASSERT_TRUE(wait_until_subscribed(8));
    EXPECT_GE(kill_connections(server), 8);
    ASSERT_TRUE(wait_until_subscribed(8));
    server.restart();
    const auto is_served = [](const auto& each) { return each->is_done(); };
    while (!waiters.empty()) {
        ASSERT_TRUE(eventually(10s, [&] { return std::ranges::any_of(waiters, is_served); }));
        const auto served = std::ranges::find_if(waiters, is_served);
        EXPECT_TRUE((*served)->granted_within(0ms));
        waiters.erase(served);  // Destroying the waiter releases the lock.
    }
    EXPECT_TRUE(eventually(5s, [&] { return !exists(); }));
}

TEST_F(MutexWaiting, ThrowsIfTheServerHasNeverReplied) {
    const auto freeze = frozen(server);
    const client fresh{server.url() + "?connect_timeout=200ms&command_timeout=200ms"};
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return mutex{fresh, "thing"}.acquire(); }));
}

TEST_F(MutexWaiting, ContinuesOnAnotherServerAtTheSameAddress) {
    occupy();
    const redis_server next_server;
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url()};
    const waiter next{mutex{through, "thing"}};
    ASSERT_TRUE(wait_until_subscribed(1));
    proxy.redirect(next_server.tcp());
    proxy.reset_connections();
    EXPECT_TRUE(next.granted_within(wake_timeout));
}

}  // namespace
}  // namespace tranca::testing
