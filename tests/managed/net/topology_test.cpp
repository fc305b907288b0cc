// Tests locks while the master changes or the sentinels fail. The servers are real, and the sentinel is scripted.
#include <fstream>

#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

class Topology : public ::testing::Test {
protected:
    void report_master(std::uint16_t port) { sentinel.reply_with(after_handshake(always(master_address_reply(port)))); }

    void switch_master() {
        report_master(new_master.port());
        ASSERT_TRUE(eventually(2s, [&] { return redis.server().port == new_master.port(); }));
    }

    void replicate(const std::string& key) {
        old_master.checked_command(
            {"MIGRATE", "127.0.0.1", std::to_string(new_master.port()), key, "0", "60000", "COPY"});
    }

    [[nodiscard]] std::size_t rounds() const { return sentinel.commands(matching_regex("GET-MASTER-ADDR")); }

    static constexpr lease_options never_renewed{.ttl = 60s, .renew_every = 0ms};

    redis_server& old_master = empty_server(0);
    redis_server& new_master = empty_server(1);
    tcp_proxy link{old_master.tcp()};
    fake_server sentinel{after_handshake(always(master_address_reply(link.where().port)))};
    const std::string url = "redis-sentinel://" + sentinel.where().text() + "/main";
    const counters events;
    const client redis{url + "?command_timeout=5s", {.on_event = events}};
};

TEST_F(Topology, EveryLeaseIsVerifiedOnTheNewMasterWithoutBeingExtended) {
    const auto renewed = mutex{redis, "renewed", {.ttl = 60s}}.acquire();
    const auto permit = semaphore{redis, "permits", 2, {LEASE_FIELDS(never_renewed)}}.acquire();
    const auto kept = mutex{redis, "kept", {LEASE_FIELDS(never_renewed)}}.acquire();
    replicate("lock:kept");
    std::this_thread::sleep_for(5s);
    const auto deadline = kept.safe_until();
    switch_master();
    EXPECT_TRUE(eventually(200ms, [&] { return !renewed && !permit; }));
    EXPECT_TRUE(throughout(1s, [&] { return static_cast<bool>(kept); }));
    EXPECT_LT(kept.safe_until(), deadline + 10ms);
    EXPECT_LT(new_master.raw().pttl("lock:kept"), 55'000);
    EXPECT_EQ(events.count(event::kind::topology_changed), 1U);
}

TEST_F(Topology, IgnoresLateGrantFromFormerMaster) {
    const client direct{new_master.url()};
    const auto rival = mutex{direct, "thing"}.acquire();
    const auto keeps_polling = mutex{redis, "other"}.acquire();
    link.hold_reply("SET");
    auto attempt = std::async(std::launch::async, [&] { return mutex{redis, "thing"}.try_acquire(); });
    ASSERT_TRUE(link.wait_until_held(generous_timeout));
    switch_master();
    link.forward_held();
    EXPECT_TRUE(attempt.get().empty());
}

TEST_F(Topology, WaiterRetriesOnNewMaster) {
    const client direct{old_master.url()};
    const auto holder = mutex{direct, "thing"}.acquire();
    auto waiter = std::async(std::launch::async, [&] { return mutex{redis, "thing"}.try_acquire_for(10s); });
    ASSERT_TRUE(wait_for_waiter(old_master));
    switch_master();
    EXPECT_EQ(waiter.wait_for(200ms), std::future_status::ready);
    EXPECT_TRUE(waiter.get());
}

TEST_F(Topology, HolderKeepsItsLockWithoutSentinelsEvenIfItMustReconnect) {
    auto held = mutex{redis, "thing", {.ttl = 3s}}.acquire();
    sentinel.reply_with(never_replying());
    std::this_thread::sleep_for(4s);
    EXPECT_TRUE(mutex(redis, "established").try_acquire());
    link.swallow_reply();
    std::this_thread::sleep_for(6s);
    EXPECT_TRUE(fails_with(errc::connect_failed, "tried " + sentinel.where().text(), [&] {
        return mutex{redis, "reconnected"}.try_acquire();
    }));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(events.count(event::kind::discovery_failed), 1U);
}

TEST_F(Topology, ReusedAddressNeitherEndsALeaseNorGrantsOne) {
    auto held = mutex{redis, "thing"}.acquire();
    replicate("lock:thing");
    auto& unrelated = empty_server(2);
    link.redirect(unrelated.tcp());
    link.reset_connections();
    sentinel.reply_with([port = new_master.port()](const seen_command&) {
        return fake_reply{.bytes = master_address_reply(port), .after = 80ms};
    });
    std::this_thread::sleep_for(100ms);
    auto other = std::async(std::launch::async, [&] { return mutex{redis, "other"}.try_acquire(); });
    EXPECT_TRUE(held.extend());
    const auto acquired = other.get();
    EXPECT_EQ(new_master.raw().exists("lock:other"), 1);
    EXPECT_EQ(unrelated.raw().dbsize(), 0);
}

TEST_F(Topology, HungSentinelDoesNotDelayAMostlyIdleClient) {
    const client impatient{url + "?command_timeout=200ms"};
    mutex{impatient, "thing"}.acquire().release();
    sentinel.reply_with(never_replying());
    for (int i = 0; i < 4; ++i) {
        std::this_thread::sleep_for(1'700ms);
        EXPECT_TRUE(takes_between(0ms, 150ms, [&] { EXPECT_TRUE(mutex(impatient, "thing").try_acquire()); }));
    }
}

TEST_F(Topology, PollAsksOnlyForTheAddressUntilThatChanges) {
    const auto full_rounds = [&] { return sentinel.commands(matching_regex("SENTINEL SENTINELS")); };
    const auto held = mutex{redis, "thing"}.acquire();
    std::this_thread::sleep_for(5s);
    EXPECT_GE(rounds(), 5U);
    EXPECT_EQ(full_rounds(), 1U);
    switch_master();
    EXPECT_GE(full_rounds(), 2U);
}

TEST_F(Topology, ClientsSpreadTheirSubscriptionsOverTheSentinels) {
    const tcp_proxy first{sentinel.where()}, second{sentinel.where()};
    for (int i = 0; i < 30; ++i) {
        const client another{endpoint_with_sentinels({first.where().port, second.where().port})};
        const auto held = mutex{another, "thing"}.acquire();
        std::this_thread::sleep_for(20ms);
    }
    EXPECT_GT(first.commands("SUBSCRIBE"), 0U);
    EXPECT_GT(second.commands("SUBSCRIBE"), 0U);
}

// A later seed may lead to another Cluster, which a new client cannot recognize.
TEST_F(Topology, NewClientsAskTheFirstClusterSeedFirst) {
    const fake_server node{always_error("LOADING")};
    for (int i = 0; i < 20; ++i) {
        tcp_proxy first{node.where()}, second{node.where()};
        first.hold("CLUSTER");
        const client fresh{"redis-cluster://" + first.where().text() + "," + second.where().text()};
        const stopwatch since_start;
        const std::jthread asking{[&] { EXPECT_THROW(mutex(fresh, "thing").try_acquire().release(), error); }};
        ASSERT_TRUE(eventually(generous_timeout, [&] { return second.connections_seen() > 0; }));
        ASSERT_GE(since_start.elapsed(), 100ms) << "the second seed is only a hedge";
        first.forward_held();
    }
}

TEST_F(Topology, ShortLivedSubscriptionIsReplacedWithoutAPollButAtALimitedRate) {
    sentinel.reply_with([port = old_master.port()](const seen_command& command) -> fake_reply {
        if (command.text() == "SUBSCRIBE +promoted-slave") return {.then = ending::close};
        return {master_address_reply(port)};
    });
    const client rarely_polling{url + "?check_every=600s"};
    const stopwatch since_start;
    const auto held = mutex{rarely_polling, "thing"}.acquire();
    EXPECT_TRUE(eventually(3s, [&] { return sentinel.commands(matching_regex("switch-master")) >= 3; }));
    EXPECT_GE(since_start.elapsed(), 1s);
}

// The sentinel that the client follows stalls, and the failover is announced before it has subscribed to another.
TEST_F(Topology, FindsAFailoverThatPrecedesItsNewSubscription) {
    std::array<tcp_proxy, 3> seeds{tcp_proxy{sentinel.where()}, tcp_proxy{sentinel.where()},
                                   tcp_proxy{sentinel.where()}};
    auto where = endpoint_with_sentinels({seeds[0].where().port, seeds[1].where().port, seeds[2].where().port});
    where.check_every = 3s;
    const client following{where};
    const auto keeps_polling = mutex{following, "other"}.acquire();
    std::this_thread::sleep_for(500ms);
    for (auto& seed : seeds) {
        if (seed.commands("SUBSCRIBE") > 0) seed.black_hole(direction::to_client);
        seed.hold("SUBSCRIBE");
    }
    const auto is_subscribing = [](tcp_proxy& seed) { return seed.wait_until_held(0ms); };
    ASSERT_TRUE(eventually(5s, [&] { return std::ranges::any_of(seeds, is_subscribing); }));
    report_master(new_master.port());
    for (auto& seed : seeds)
        seed.forward_held();
    std::this_thread::sleep_for(200ms);
    const auto held = mutex{following, "thing"}.try_acquire();
    EXPECT_EQ(new_master.raw().exists(lock_key), 1);
}

TEST_F(Topology, RefusedExtraConnectionDoesNotStopAcquires) {
    client own{url};
    const auto held = mutex{own, "thing"}.acquire();
    sentinel.reply_with(always_closing(ending::reset));
    link.refuse_connections();
    EXPECT_TRUE(fails_with(errc::connect_failed, [&] { own.command("PING"); }));
    EXPECT_TRUE(mutex(own, "other").try_acquire());
}

TEST_F(Topology, RefusedReservedConnectionDoesNotStopAcquires) {
    const client own{url};
    const auto held = mutex{own, "thing"}.acquire();
    sentinel.reply_with(always_closing(ending::reset));
    link.refuse_connections();
    const mutex replicated{own, "replicated", {.replicas = {.count = 1, .renewals = true}}};
    EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return replicated.try_acquire(); }));
    EXPECT_TRUE(mutex(own, "other").try_acquire());
}

TEST_F(Topology, ShortWaitKeepsItsDeadlineWhileDiscoveryHangs) {
    const client patient{url + "?command_timeout=5s&sentinel_timeout=5s"};
    auto held = mutex{patient, "thing"}.acquire();
    sentinel.reply_with(never_replying());
    link.swallow_reply();
    EXPECT_TRUE(held.extend());  // This opens a connection that may not serve acquires yet.
    const mutex other{patient, "other"};
    EXPECT_TRUE(takes_between(50ms, 500ms, [&] {
        EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return other.try_acquire_for(50ms); }));
    }));
}

TEST_F(Topology, UnusedClientCostsNothingButConfirmsItsRouteBeforeAnAcquire) {
    const client unused{url, {.max_idle_time = 3s}};
    mutex{unused, "thing"}.acquire().release();
    std::this_thread::sleep_for(4'500ms);
    EXPECT_EQ(sentinel.connections_open() + link.connections_open(), 0U);
    const auto rounds_before = rounds();
    report_master(new_master.port());
    std::this_thread::sleep_for(10s);
    EXPECT_EQ(rounds(), rounds_before);
    const auto held = mutex{unused, "thing"}.try_acquire();
    EXPECT_EQ(new_master.raw().exists(lock_key), 1);
}

TEST_F(Topology, UnusedClientClosesItsPubSubConnectionUntilItWaitsAgain) {
    const client direct{old_master.url()}, unused{url, {.max_idle_time = 1s}};
    const auto held = mutex{direct, "thing"}.acquire();
    for (const auto subscriptions : {1U, 2U}) {
        EXPECT_TRUE(mutex(unused, "thing").try_acquire_for(500ms).empty());
        EXPECT_EQ(link.commands("SUBSCRIBE"), subscriptions);
        ASSERT_TRUE(eventually(4s, [&] { return link.connections_open() == 0; }));
    }
}

TEST_F(Topology, FollowsFailoverAnnouncementImmediately) {
    sentinel.reply_with([port = old_master.port()](const seen_command& command) -> fake_reply {
        if (command.text() == "SUBSCRIBE +promoted-slave")
            return {.bytes = "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$12\r\nmain a 1 b 2\r\n", .after = 2s};
        return {master_address_reply(port)};
    });
    const client rarely_polling{url + "?check_every=600s"};
    const auto held = mutex{rarely_polling, "thing", {LEASE_FIELDS(never_renewed)}}.acquire();
    std::this_thread::sleep_for(1s);
    report_master(new_master.port());
    EXPECT_TRUE(eventually(1'200ms, [&] { return !held; }));
}

TEST_F(Topology, AnnouncedAddressIsTranslated) {
    const client translating{url + "?address_map=" + link.where().text() + "=" + new_master.tcp().text()};
    const auto held = mutex{translating, "thing"}.acquire();
    EXPECT_EQ(new_master.raw().exists(lock_key), 1);
    EXPECT_EQ(translating.server().port, new_master.port());
    EXPECT_EQ(link.connections_seen(), 0U);
}

TEST_F(Topology, SentinelPasswordIsReadAgainFromItsFile) {
    const temporary_directory directory;
    const auto file = directory.path() / "password";
    std::ofstream{file} << "first\n";
    const client reading{url + "?sentinel_user=watcher&sentinel_password_file=" + file.native()};
    const auto held = mutex{reading, "thing"}.acquire();
    EXPECT_GE(sentinel.commands(matching_regex("AUTH watcher first")), 1U);
    std::ofstream{file} << "second\n";
    sentinel.reply_with(always_closing(ending::close));
    EXPECT_TRUE(eventually(5s, [&] { return sentinel.commands(matching_regex("AUTH watcher second")) > 0; }));
}

TEST_F(Topology, SentinelCredentialsFromACallbackGoOnlyToSentinels) {
    const client calling{url, {.sentinel_credentials = [] { return credentials{"watcher", "token"}; }}};
    EXPECT_TRUE(mutex(calling, "thing").try_acquire());
    EXPECT_GE(sentinel.commands(matching_regex("AUTH watcher token")), 1U);
    EXPECT_EQ(link.commands("AUTH"), 0U);
}

TEST_F(Topology, BlockingCommandThatTimesOutDoesNotStopAcquires) {
    client impatient{url};
    const auto held = mutex{impatient, "thing"}.acquire();
    sentinel.reply_with(always_closing(ending::reset));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { impatient.command("BLPOP", "nothing", 0); }));
    EXPECT_TRUE(mutex(impatient, "other").try_acquire());
}

}  // namespace
}  // namespace tranca::testing
