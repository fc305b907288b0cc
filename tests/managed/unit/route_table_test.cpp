// Tests when a request may be sent and when discovery runs, without a server, threads or a clock.
#include <tranca/managed/detail/topology/route_table.hpp>

namespace tranca::testing {
namespace {

class RouteTable : public ::testing::Test {
protected:
    using enum route_decision;

    RouteTable() { start_with("redis-sentinel://s/main"); }

    void start_with(std::string_view url, std::optional<endpoint::address> resolved = {}) {
        table.emplace(endpoint::parse(url));
        EXPECT_EQ(acquire(), wait);
        EXPECT_TRUE(starts_discovery());
        EXPECT_FALSE(table->on_discovered({slot_map{first}, std::move(resolved)}, 0, now))
            << "the first result is not a topology change";
        has_connection = true;
    }

    [[nodiscard]] route_decision acquire() { return acquire_waiting_since(now); }
    [[nodiscard]] route_decision acquire_waiting_since(clock::time_point since) {
        return table->decide({0, true, since, has_connection}, now);
    }
    [[nodiscard]] route_decision renew() { return table->decide({0, false, now, has_connection}, now); }

    [[nodiscard]] bool starts_discovery(bool is_in_use = false) {
        return now >= table->next_time() && table->on_timer(is_in_use, now);
    }
    std::optional<topology_change> discover(const endpoint::address& master, double jitter = 0) {
        EXPECT_TRUE(starts_discovery(true));
        return table->on_discovered({slot_map{master}}, jitter, now);
    }
    void fail_discovery() {
        EXPECT_TRUE(starts_discovery(true));
        table->on_discovery_failed(error{errc::connect_failed, "no sentinel"}, 0, now);
    }

    const endpoint::address first{"10.0.0.1", 6379}, second{"10.0.0.2", 6379};
    clock::time_point now{1'000h};
    bool has_connection = false;
    std::optional<route_table> table;
};

TEST_F(RouteTable, BusyClientNeverWaitsAndRefreshesInTheBackground) {
    for (const auto& [url, expected] : {std::pair{"redis-sentinel://s/main", 10}, {"redis-cluster://n", 2}}) {
        start_with(url);
        int rounds = 0;
        for (int i = 0; i < 100; ++i) {
            now += 100ms;
            EXPECT_EQ(acquire(), send);
            if (!starts_discovery()) continue;
            ++rounds;
            EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now));
        }
        EXPECT_EQ(rounds, expected) << url;
    }
}

TEST_F(RouteTable, IdleClientStopsPolling) {
    EXPECT_EQ(acquire(), send);
    now += 1s;
    discover(first);
    now += 1s;
    EXPECT_FALSE(starts_discovery());
    EXPECT_EQ(table->next_time(), clock::time_point::max());
}

TEST_F(RouteTable, HolderPollsWithJitterAndNoFasterDuringAnOutage) {
    now += 1s;
    discover(first, 1);
    EXPECT_EQ(table->next_time(), now + 750ms);
    now += 750ms;
    table->on_server_failure(first, now);
    fail_discovery();
    EXPECT_EQ(renew(), send_unconfirmed);
    EXPECT_EQ(table->next_time(), now + 1s);
}

TEST_F(RouteTable, StaleRouteDelaysAnAcquireButNotARenewal) {
    now += 2s;
    EXPECT_EQ(acquire(), wait);
    EXPECT_EQ(renew(), send);
    const auto change = discover(second).value();
    EXPECT_EQ(change.former_masters, std::vector{first});
    EXPECT_THAT(change.description, HasSubstr("removed 10.0.0.1:6379; added 10.0.0.2:6379"));
    has_connection = false;
    EXPECT_EQ(acquire(), send);
}

TEST_F(RouteTable, SlowOrFailingPollsDelayNoAcquire) {
    for (const auto* const url : {"redis-sentinel://s/main", "redis-cluster://n", "redis://cache"}) {
        start_with(url);
        for (int round = 0; round < 20; ++round) {
            now = table->next_time();
            ASSERT_TRUE(starts_discovery(true));
            now += 2s;
            EXPECT_EQ(acquire(), send) << url;
            table->on_discovery_failed(error{errc::timeout, "it hangs"}, 0, now);
        }
    }
}

TEST_F(RouteTable, OverduePollDelaysAcquiresUntilItEnds) {
    now += 2s;
    ASSERT_TRUE(starts_discovery(true));
    EXPECT_EQ(table->cause(), discovery_cause::doubt);
    now += 100ms;
    EXPECT_EQ(acquire(), wait);
}

TEST_F(RouteTable, StaleRouteIsUsableButASuspectOneIsNot) {
    now += 2s;
    ASSERT_TRUE(starts_discovery(true));
    EXPECT_TRUE(table->has_usable_routes());
    has_connection = false;
    EXPECT_EQ(acquire(), wait);
    EXPECT_FALSE(table->has_usable_routes());
}

TEST_F(RouteTable, NewSubscriptionDelaysAcquiresBrieflyAndNeverFailsThem) {
    now += 1s;
    ASSERT_TRUE(starts_discovery(true));
    table->on_subscribed(now);
    EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now));
    EXPECT_EQ(acquire(), wait) << "that round began before the subscription";
    EXPECT_EQ(renew(), send);
    fail_discovery();
    EXPECT_EQ(acquire(), send);

    table->on_subscribed(now);
    ASSERT_TRUE(starts_discovery(true));
    EXPECT_EQ(acquire(), wait);
    now += 50ms;
    EXPECT_EQ(table->next_time(), now);
    EXPECT_EQ(acquire(), send);
}

TEST_F(RouteTable, RefusedDnsChangeIsRetriedAtTheShortInterval) {
    start_with("redis://cache", first);
    now += 10s;
    for (int round = 0; round < 3; ++round) {
        ASSERT_TRUE(starts_discovery(true)) << round;
        table->on_discovery_failed(error{errc::read_only, "it is a replica"}, 0, now);
        now += 1s;
    }
}

TEST_F(RouteTable, OmittedAddressServesOnlyOpenConnections) {
    start_with("redis://cache", first);
    now += 5s;
    ASSERT_TRUE(starts_discovery(true));
    EXPECT_FALSE(table->on_discovered({slot_map{first}, first, true}, 0, now));
    EXPECT_EQ(table->next_time(), now + 1s);
    EXPECT_EQ(acquire(), send);
    has_connection = false;
    EXPECT_EQ(acquire(), wait);
}

TEST_F(RouteTable, OmittedAddressIsCheckedSoonEvenAfterAFailedPoll) {
    start_with("redis://cache", first);
    now += 5s;
    ASSERT_TRUE(starts_discovery(true));
    EXPECT_FALSE(table->on_discovered({slot_map{first}, first, true}, 0, now));
    now += 1s;
    fail_discovery();
    EXPECT_EQ(table->next_time(), now + 1s);
}

TEST_F(RouteTable, RefreshRequestedDuringARoundStartsOneMore) {
    now += 1s;
    ASSERT_TRUE(starts_discovery(true));
    table->refresh_by(now + 100ms);
    EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now));
    now += 100ms;
    ASSERT_EQ(table->next_time(), now);
    discover(first);
    EXPECT_EQ(table->next_time(), now + 1s);
}

TEST_F(RouteTable, BackoffForOneShardDoesNotDelayAnother) {
    start_with("redis-cluster://n");
    table->on_moved({redirect::kinds::moved, 1, second}, now);
    for (int round = 0; round < 20; ++round) {
        table->on_server_failure(second, now);
        now = table->next_time();
        ASSERT_TRUE(starts_discovery(true));
        static_cast<void>(table->on_discovered(table->current(), 0, now));
    }
    table->on_server_failure(second, now);
    now += 60ms;
    EXPECT_EQ(table->decide({.slot = 1, .since = now}, now), wait);
    EXPECT_FALSE(starts_discovery());
    EXPECT_EQ(table->decide({.slot = 0, .since = now}, now), wait);
    EXPECT_TRUE(starts_discovery());
}

TEST_F(RouteTable, RefusedConnectionToAHostNameNeverWaitsForAPause) {
    start_with("redis://cache", first);
    table->on_server_failure(first, now);
    for (int round = 0; round < 20; ++round, now += 60ms) {
        EXPECT_EQ(acquire(), wait);
        fail_discovery();
        EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return acquire(); }));
    }
}

TEST_F(RouteTable, EstablishedConnectionServesAcquiresWithoutAnySource) {
    now += 2s;
    EXPECT_EQ(acquire(), wait);
    fail_discovery();
    EXPECT_EQ(acquire(), send);
}

TEST_F(RouteTable, ConnectionThatARenewalOpenedDoesNotServeAcquires) {
    now += 100ms;
    has_connection = false;
    EXPECT_EQ(renew(), send_unconfirmed);
    has_connection = true;
    EXPECT_EQ(acquire(), wait);
    fail_discovery();
    EXPECT_TRUE(fails_with(errc::connect_failed, "no sentinel", [&] { return acquire(); }));
    now += 100ms;
    EXPECT_EQ(acquire(), wait);
    discover(first);
    EXPECT_EQ(acquire(), send);
}

TEST_F(RouteTable, DiscoveryThatBeganBeforeAFailoverDoesNotConfirm) {
    const auto before_discovery = now;
    now += 1s;
    ASSERT_TRUE(starts_discovery(true));
    table->on_server_failure(first, now);
    EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now));
    EXPECT_EQ(acquire(), wait);
    EXPECT_EQ(acquire_waiting_since(before_discovery), wait);
    EXPECT_EQ(table->failed_servers(), std::vector{first});
    EXPECT_EQ(table->next_time(), now + route_table::discovery_pause);
}

TEST_F(RouteTable, ResultThatWaitedThroughAProcessPauseIsStale) {
    now += 1s;
    ASSERT_TRUE(starts_discovery(true));
    now += 1h;
    EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now));
    EXPECT_EQ(acquire(), wait);
}

TEST_F(RouteTable, SlowDnsDelaysAnAcquireOnlyBriefly) {
    start_with("redis://cache", first);
    const auto since = now += 10s;
    EXPECT_EQ(acquire(), wait);
    ASSERT_TRUE(starts_discovery());
    now = table->next_time();
    EXPECT_EQ(now - since, 500ms);
    EXPECT_EQ(table->decide({0, true, since, has_connection, 25ms}, since + 25ms), send)
        << "a quorum request has a shorter timeout";
    EXPECT_EQ(acquire_waiting_since(since), send);
    EXPECT_EQ(table->on_discovered({slot_map{first}, second}, 0, now).value().former_masters.size(), 1U);
}

TEST_F(RouteTable, ZeroIntervalTurnsAgingOff) {
    start_with("redis-sentinel://s/main?check_every=0");
    now += 1h;
    EXPECT_EQ(acquire(), send);
    EXPECT_FALSE(starts_discovery(true));
    EXPECT_TRUE(needs_discovery(endpoint::parse("redis://cache")));
    for (const auto* const url : {"redis://cache?check_every=0", "redis://10.0.0.1", "redis://localhost", "unix:///s"})
        EXPECT_FALSE(needs_discovery(endpoint::parse(url))) << url;
}

TEST_F(RouteTable, BacksOffWhileTheMasterKeepsFailing) {
    for (int round = 0; round < 20; ++round) {
        table->on_server_failure(first, now);
        now = table->next_time();
        discover(first);
    }
    table->on_server_failure(first, now);
    EXPECT_EQ(table->next_time(), now + 400ms);
}

TEST_F(RouteTable, RedirectSurvivesAnOlderSlotMap) {
    start_with("redis-cluster://n");
    now += 5s;
    ASSERT_TRUE(starts_discovery(true));
    table->on_moved({redirect::kinds::moved, 0, second}, now);
    EXPECT_FALSE(table->on_discovered({slot_map{first}}, 0, now).value().may_have_lost_data);
    EXPECT_EQ(*table->current().map.master_of(0), second);
}

}  // namespace
}  // namespace tranca::testing
