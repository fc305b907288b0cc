// Tests that a client opens connections on demand, pools them, and replaces dead ones.
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>

namespace tranca::testing {
namespace {

class ClientConnections : public redis_fixture {
protected:
    [[nodiscard]] static std::int64_t id_of(client& redis) { return redis.command("CLIENT", "ID").integer(); }

    /// Fills the pool that command() uses with `count` idle connections. `admin` must be connected to the same server.
    static void open_connections(client& redis, int count, raw_client& admin) {
        std::vector<std::jthread> threads;
        for (int i = 0; i < count; ++i)
            threads.emplace_back([&] { EXPECT_FALSE(thrown_by([&] { redis.command("BLPOP", "gate", 0); })); });
        EXPECT_TRUE(
            eventually(generous_timeout, [&] { return admin.info("blocked_clients") == std::to_string(count); }));
        for (int i = 0; i < count; ++i)
            admin.checked_command({"LPUSH", "gate", "open"});
    }
    void open_connections(client& redis, int count) { open_connections(redis, count, raw); }

    tcp_proxy proxy{server.tcp()};
};

TEST_F(ClientConnections, ConnectsLazilyAndOnlyOnce) {
    const auto before = raw.connections_received();
    client redis{server.url()};
    EXPECT_EQ(raw.connections_received(), before);
    for (int i = 0; i < 50; ++i)
        redis.command("PING");
    EXPECT_EQ(raw.connections_received(), before + 1);
    EXPECT_NO_THROW(client{address::tcp(1).url()}) << "the constructor must not connect";
}

class ManyCommits : public ClientConnections {
protected:
    void commit_on_64_threads() {
        proxy.delay_replies(20ms);
        std::vector<std::jthread> threads;
        for (int i = 0; i < 64; ++i) {
            threads.emplace_back([this, i] {
                auto held = mutex{redis, "record:" + std::to_string(i)}.acquire();
                EXPECT_NO_THROW(redis.command("GET", "count"));
                EXPECT_NO_THROW(held.commit({{"INCR", "count"}}));
            });
        }
        threads.clear();
        EXPECT_EQ(raw.get("count"), "64");
    }

    client redis{proxy.url()};
};

TEST_F(ManyCommits, ShareSixteenConnections) {
    commit_on_64_threads();
    EXPECT_LE(proxy.connections_seen(), 16U + 2U);
}

TEST_F(ManyCommits, ShareFewerConnectionsIfTheServerIsFull) {
    open_connections(redis, 4);
    mutex{redis, "warm-up"}.acquire().release();
    const auto full = too_many_clients(server);
    commit_on_64_threads();
}

TEST_F(ManyCommits, AreNotLeftInDoubtByOverload) {
    client impatient{proxy.url() + short_timeouts};
    proxy.delay_replies(300ms);
    std::atomic<int> failures{0};
    std::vector<std::jthread> threads;
    for (int i = 0; i < 100; ++i) {
        threads.emplace_back([&] {
            const auto failure = thrown_by([&] { return impatient.command("INCR", "count"); });
            if (failure) ++failures;
            EXPECT_FALSE(failure && failure->in_doubt());
        });
    }
    threads.clear();
    EXPECT_GT(failures, 0);
    EXPECT_EQ(raw.get("count"), std::to_string(100 - failures));
}

TEST_F(ManyCommits, AreNotHeldUpByBlockingCommands) {
    std::vector<std::jthread> consumers;
    for (int i = 0; i < 20; ++i)
        consumers.emplace_back([&] { EXPECT_FALSE(redis.command("BLPOP", "jobs", 0).is_nil()); });
    EXPECT_TRUE(eventually(1s, [&] { return raw.info("blocked_clients") == "20"; }));
    commit_on_64_threads();
    for (int i = 0; i < 20; ++i)
        raw.checked_command({"LPUSH", "jobs", "last"});
}

class BusyPool : public ClientConnections {
protected:
    /// Starts 16 commands, each of which occupies a connection for 1.5 s.
    void occupy_pool(client& pooled) {
        proxy.delay_replies(1'500ms, "ECHO");
        for (int i = 0; i < 16; ++i)
            occupants.emplace_back([&pooled] { EXPECT_NO_THROW(pooled.command("ECHO", "slow")); });
        EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.commands("ECHO") == 16; }));
    }

    client redis{proxy.url() + "?command_timeout=2s&connect_timeout=200ms"};
    client patient{proxy.url() + "?command_timeout=2s&connect_timeout=10s"};
    std::vector<std::jthread> occupants;
};

// The script is not cached yet, so it is sent twice, and each of the replies takes most of the timeout.
TEST_F(BusyPool, CommitGetsItsFullTimeoutAfterWaitingForAConnection) {
    auto held = mutex{redis, "a", {.ttl = 60s}}.acquire();
    proxy.delay_replies(1'500ms, named("EVAL|EVALSHA"));
    occupy_pool(redis);
    EXPECT_EQ(held.commit({{"INCR", "count"}})[0].integer(), 1);
}

TEST_F(BusyPool, OtherCallsGetTheirFullTimeoutAfterWaitingForAConnection) {
    proxy.delay_replies(1'500ms, named("INCR|EVAL|EVALSHA|SCAN"));
    occupy_pool(redis);
    const std::jthread command{[&] { EXPECT_NO_THROW(redis.command("INCR", "count")); }};
    const std::jthread transaction{[&] { EXPECT_NO_THROW(redis.transaction({{"INCR", "count"}})); }};
    const std::jthread fenced{[&] { EXPECT_NO_THROW(static_cast<void>(fenced_write(redis, "value", 1, "x"))); }};
    EXPECT_NO_THROW(static_cast<void>(find_locks(redis)));
}

TEST_F(BusyPool, UnansweredCallEndsOneTimeoutAfterItWasSent) {
    proxy.hold_reply("INCR");
    occupy_pool(redis);
    const auto increment = [&] { EXPECT_TRUE(error_of([&] { return redis.command("INCR", "count"); }).in_doubt()); };
    EXPECT_TRUE(takes_between(3'300ms, 3'700ms, increment));
}

// No reply arrives between 1.5 s and 3 s, so only a timer can end the wait.
TEST_F(BusyPool, CallWaitsForAConnectionOnlyUntilTheCommandTimeout) {
    occupy_pool(patient);
    occupy_pool(patient);  // These commands take over the connections after 1.5 s.
    std::this_thread::sleep_for(100ms);
    const auto increment = [&] {
        EXPECT_TRUE(fails_with(errc::timeout, "free connection", [&] { return patient.command("INCR", "count"); }));
    };
    EXPECT_TRUE(takes_between(2s, 2'300ms, increment));
    EXPECT_EQ(proxy.commands("INCR"), 0U);
}

TEST_F(ClientConnections, RespectsMaxIdleConnections) {
    for (const std::size_t limit : {0U, 3U}) {
        client redis{server.url(), {.max_idle_connections = limit}};
        open_connections(redis, 5);
        EXPECT_TRUE(eventually(10s, [&] { return server.foreign_connections() == static_cast<std::int64_t>(limit); }));
        EXPECT_EQ(redis.command("PING").text(), "PONG");
    }
}

// The connection must be closed even though no later request makes the poller look at it again.
TEST_F(ClientConnections, ClosesASurplusConnectionAfterItsOnlyCommand) {
    client redis{server.url(), {.max_idle_connections = 0}};
    redis.command("PING");
    EXPECT_TRUE(eventually(10s, [&] { return server.foreign_connections() == 0; }));
}

TEST_F(ClientConnections, ReusesSurplusConnectionsWhileThreadsAreActive) {
    constexpr int threads = 40;
    client redis{server.url(), {.max_idle_connections = 2}};
    const auto before = raw.connections_received();
    {
        std::vector<std::jthread> all;
        for (int i = 0; i < threads; ++i)
            all.emplace_back([&] {
                for (int round = 0; round < 100; ++round) {
                    redis.command("PING");
                    std::this_thread::sleep_for(1ms);  // Simulates work between commands.
                }
            });
    }
    // The bound is loose because a connection may be closed if its thread is descheduled for a second.
    EXPECT_LT(raw.connections_received() - before, 5 * threads);
    EXPECT_TRUE(eventually(10s, [&] { return server.foreign_connections() <= 2; }));
}

TEST_F(ClientConnections, DestructorClosesConnectionsButGuardCanStillRelease) {
    const auto before = open_sockets();
    auto redis = std::optional<client>{std::in_place, server.url()};
    auto held = mutex{*redis, "a"}.acquire();
    open_connections(*redis, 2);
    EXPECT_EQ(open_sockets(), before + 3);
    redis.reset();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return open_sockets() == before; }));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return open_sockets() == before; }));
}

TEST_F(ClientConnections, MoveAssignmentTransfersConnections) {
    client first{server.url()};
    const auto id = id_of(first);
    client second{server.url(3)};
    const auto closed = state_of(second);
    second.command("PING");
    second = std::move(first);
    EXPECT_TRUE(closed->closing().stop_requested());
    auto& itself = second;
    second = std::move(itself);
    EXPECT_EQ(id_of(second), id);
    EXPECT_EQ(second.where().database, 0);
}

TEST_F(ClientConnections, ReplacesConnectionsThatTheServerHasClosed) {
    client redis{server.url()};
    for (const auto& close : std::vector<std::function<void()>>{
             [&] { close_idle_connections(server); }, [&] { server.restart(); }, [&] { kill_connections(server); }}) {
        open_connections(redis, 3);
        close();
        for (int i = 0; i < 3; ++i)
            EXPECT_EQ(redis.command("INCR", "counter").integer(), i + 1);
        redis.command("DEL", "counter");
    }
}

TEST_F(ClientConnections, DoesNotRetryUserCommandAfterLostReply) {
    for (const bool was_idle : {false, true}) {
        client redis{proxy.url()};
        if (was_idle) redis.command("PING");
        proxy.swallow_reply("INCR");
        const auto failure = error_of([&] { return redis.command("INCR", "counter"); });
        EXPECT_EQ(failure.code(), errc::connection_lost);
        EXPECT_TRUE(failure.in_doubt());
        EXPECT_EQ(redis.command("GETDEL", "counter").text(), "1");
    }
}

TEST_F(ClientConnections, ReportsMaxClientsAndRecovers) {
    const auto before = open_sockets();
    {
        const fault full = too_many_clients(server);
        for (const auto& url : {server.url(), server.url(5) + "?client_name=worker"}) {
            client redis{url};
            const auto failure = error_of([&] { return redis.command("PING"); });
            EXPECT_EQ(failure.code(), errc::max_clients);
            EXPECT_FALSE(failure.in_doubt());
        }
        // The server's error message can still be read from the socket, even though writing to it fails.
        connection redis{endpoint::parse(server.unix_url())};
        ASSERT_TRUE(eventually(5s, [&] { return redis.is_stale(); }));
        EXPECT_EQ(error_of([&] { return redis.round_trip(request{"PING"}); }).code(), errc::max_clients);
    }
    EXPECT_EQ(open_sockets(), before);
    EXPECT_EQ(client{server.url()}.command("PING").text(), "PONG");
}

TEST_F(ClientConnections, DropsAConnectionToADemotedServer) {
    client redis{server.url()};
    for (const auto& write : command_list{{"SET", "a", "1"}, {"EVAL", "return redis.call('SET', 'a', 1)", 0}}) {
        const auto id = id_of(redis);
        {
            const fault replica = demoted(server);
            EXPECT_EQ(error_of([&] { return redis.command(write); }).code(), errc::read_only);
        }
        EXPECT_NE(id_of(redis), id);
    }
}

// After a failover, the address leads to a new master while pooled connections still reach the read-only old one.
TEST_F(ClientConnections, IdleConnectionsToADemotedServerCauseNoError) {
    replica_pair pair;
    client redis{pair.url()};
    auto admin = pair.master().raw();
    const mutex lock{redis, "a"};
    lock.acquire().release();
    open_connections(redis, 8, admin);
    pair.wait_in_sync();
    pair.switch_over();
    for (int i = 0; i < 8; ++i)
        EXPECT_TRUE(lock.try_acquire());
}

// Simulates a firewall that drops its connection state without sending a reset.
TEST_F(ClientConnections, SilentlyDeadConnectionsFailAtMostOneCall) {
    const client redis{proxy.url() + "?command_timeout=500ms"};
    const mutex lock{redis, "a", {.ttl = 60s}};
    lock.acquire().release();
    const auto black_hole_connections = [&] {
        for (std::size_t i = 1; i <= proxy.connections_seen(); ++i) {
            proxy.black_hole(direction::to_server, i);
            proxy.black_hole(direction::to_client, i);
        }
    };
    black_hole_connections();
    int failures = 0;
    for (int i = 0; i < 8; ++i)
        if (thrown_by([&] { EXPECT_TRUE(lock.try_acquire()); })) ++failures;
    EXPECT_LE(failures, 1);
    black_hole_connections();
    auto held = lock.acquire();  // A call without a deadline retries on a new connection.
    black_hole_connections();
    held.release();  // The release times out and is retried in the background.
    EXPECT_TRUE(eventually(10s, [&] { return raw.exists("lock:a") == 0; }));
}

TEST_F(ClientConnections, RespectsMaxIdleTime) {
    client redis{server.url(), {.max_idle_time = 50ms}};
    const auto id = id_of(redis);
    std::this_thread::sleep_for(60ms);
    EXPECT_NE(id_of(redis), id);
}

TEST_F(ClientConnections, CanWaitWhenDescriptorsAreExhausted) {
    raw.set("lock:a", "foreign", 60s);
    child_process child{[&] {
        const rlimit low_limit{.rlim_cur = 64, .rlim_max = 64};
        ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &low_limit), 0);
        client redis{server.url()};
        const mutex lock{redis, "a"};
        EXPECT_TRUE(lock.try_acquire().empty());
        std::vector<unique_fd> taken;
        for (int fd = ::dup(0); fd >= 0; fd = ::dup(0))
            taken.emplace_back(fd);
        EXPECT_TRUE(lock.try_acquire_for(300ms).empty());
        std::stop_source stop;
        const auto stopper = call_after(100ms, [&] { stop.request_stop(); });
        EXPECT_EQ(error_of([&] { return lock.acquire(stop.get_token()); }).code(), errc::stopped);
        const auto failure = error_of([&] { return redis.command("PING"); });
        EXPECT_EQ(failure.code(), errc::no_resources);
        EXPECT_THAT(failure.text(), HasSubstr("Too many open files"));
        taken.clear();
        EXPECT_EQ(redis.command("PING").text(), "PONG");
    }};
    EXPECT_EQ(child.wait(30s), exited(0));
}

TEST_F(ClientConnections, LeaksNoDescriptorOverManyFailures) {
    client redis{proxy.url() + short_timeouts};
    // The proxy runs in this process, so its sockets must settle before they are counted.
    const auto is_open = [&](std::size_t count) {
        return eventually(generous_timeout, [&] { return proxy.connections_open() == count; });
    };
    const auto gets_reply = [&] { return redis.command("PING").text() == "PONG"; };
    EXPECT_TRUE(gets_reply() && is_open(1));
    const auto before = open_sockets();
    for (int i = 0; i < 3; ++i) {
        proxy.black_hole(direction::to_client);
        EXPECT_EQ(error_of([&] { return redis.command("PING"); }).code(), errc::timeout);
        proxy.pass();
        EXPECT_TRUE(gets_reply());
        proxy.reset_connections();
        EXPECT_TRUE(is_open(0) && gets_reply() && is_open(1));
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return open_sockets() == before; }));
}

TEST_F(ClientConnections, WaitersForSeparateLocksShareConnectionAttempts) {
    constexpr std::size_t waiters = 50;
    const auto down = fake_server::greeting({.then = ending::close});
    const client redis{down.url() + "?client_name=me"};
    std::vector<std::jthread> all;
    for (std::size_t i = 0; i < waiters; ++i)
        all.emplace_back([&, i] {
            EXPECT_TRUE(thrown_by([&] { return mutex{redis, std::to_string(i)}.try_acquire_for(3s); }));
        });
    all.clear();
    EXPECT_LT(down.connections_seen(), 5 * waiters);
}

// A descriptor that is readable while the flag is clear would make the I/O thread spin.
TEST(Interrupt, ClearDuringRaiseKeepsFlagAndDescriptorConsistent) {
    interrupt flag;
    for (int i = 0; i < 1'000; ++i) {
        std::jthread raising{[&] { flag.raise(); }};
        for (int spins = 0; spins < 1'000'000 && !flag.raised(); ++spins) {
        }
        flag.clear();
        raising.join();
        pollfd entry{flag.descriptor(), POLLIN, 0};
        ASSERT_EQ(::poll(&entry, 1, 0) == 1, flag.raised());
        flag.clear();
    }
}

TEST_F(ClientConnections, DestructorCancelsConnectionAttempt) {
    proxy.black_hole(direction::to_client);
    const auto threads = thread_count();
    {
        const client redis{proxy.url() + "/1?connect_timeout=60s"};
        EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return mutex(redis, "a").try_acquire_for(1ms); }));
    }
    EXPECT_TRUE(eventually(2s, [&] { return thread_count() <= threads; }));  // /proc may lag behind the join.
}

TEST_F(ClientConnections, BackgroundThreadDoesNotInheritCpuAffinity) {
    cpu_set_t main_thread_cpus;
    ASSERT_EQ(::sched_getaffinity(::getpid(), sizeof main_thread_cpus, &main_thread_cpus), 0);
    if (CPU_COUNT(&main_thread_cpus) == 1) GTEST_SKIP() << "there is only one CPU";
    std::jthread{[&] {
        cpu_set_t cpus{};
        CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &cpus);
        ASSERT_EQ(::sched_setaffinity(0, sizeof cpus, &cpus), 0);
        start_thread([&] { ::sched_getaffinity(0, sizeof cpus, &cpus); }).join();
        EXPECT_TRUE(CPU_EQUAL(&cpus, &main_thread_cpus));
    }};
}

}  // namespace
}  // namespace tranca::testing
