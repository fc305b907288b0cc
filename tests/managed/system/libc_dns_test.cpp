// Interposes getaddrinfo() to test DNS resolution that hangs, changes its result or returns unreachable addresses.
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>

#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/tranca.hpp>

#include "support/documented_acl.hpp"
#include "support/sentinel_fixture.hpp"

namespace {

// Every host name resolves to these ports on 127.0.0.1, in this order.
std::vector<std::uint16_t> ports;
std::mutex ports_mutex;

enum class later_lookups { succeed, fail };
later_lookups after_next_lookup = later_lookups::succeed;

void resolve_names_to(std::vector<std::uint16_t> new_ports, later_lookups then = later_lookups::succeed) {
    const std::lock_guard lock{ports_mutex};
    after_next_lookup = then;
    ports = std::move(new_ports);
}

std::atomic<bool> is_dns_stalled{false};

struct entry {
    addrinfo info{};
    sockaddr_in address{};
};

addrinfo* make_entry(std::uint16_t port, addrinfo* next) {
    auto* const result = new entry;
    result->address.sin_family = AF_INET;
    result->address.sin_port = htons(port);
    result->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    result->info.ai_family = AF_INET;
    result->info.ai_socktype = SOCK_STREAM;
    result->info.ai_addr = reinterpret_cast<sockaddr*>(&result->address);
    result->info.ai_addrlen = sizeof result->address;
    result->info.ai_next = next;
    return &result->info;
}

}  // namespace

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo*, addrinfo** results) {
    *results = nullptr;
    if (std::string_view{host} == "127.0.0.1") {
        *results = make_entry(static_cast<std::uint16_t>(std::stoi(service)), nullptr);
        return 0;
    }
    is_dns_stalled.wait(true);
    const std::lock_guard lock{ports_mutex};
    for (auto port = ports.rbegin(); port != ports.rend(); ++port)
        *results = make_entry(*port, *results);
    if (after_next_lookup == later_lookups::fail) ports.clear();
    return *results == nullptr ? EAI_NONAME : 0;
}

extern "C" void freeaddrinfo(addrinfo* all) {
    while (all != nullptr) {
        auto* const next = all->ai_next;
        delete reinterpret_cast<entry*>(all);
        all = next;
    }
}

namespace tranca::testing {
namespace {

using ConnectionAddresses = redis_fixture;

TEST_F(ConnectionAddresses, AreTriedWhileTheFirstOneIsUnresponsive) {
    const full_listener unresponsive;
    resolve_names_to({unresponsive.where().port, static_cast<std::uint16_t>(server.port())});
    connection redis{endpoint::parse("redis://silent-first.example?connect_timeout=10s")};
    EXPECT_EQ(redis.command(request{"PING"}).text(), "PONG");
}

TEST_F(ConnectionAddresses, AreAllTriedWithinAShortTimeout) {
    const full_listener unresponsive;
    std::vector addresses(5, unresponsive.where().port);  // the usual 250 ms for each would exceed the timeout
    addresses.push_back(server.port());
    resolve_names_to(addresses);
    const auto where = endpoint::parse("redis://short.example?connect_timeout=1s");
    EXPECT_FALSE(connection{where}.is_stale());
}

TEST_F(ConnectionAddresses, AreTriedImmediatelyAfterConnectionRefused) {
    resolve_names_to({static_cast<std::uint16_t>(free_port()), static_cast<std::uint16_t>(server.port())});
    EXPECT_FALSE(connection{endpoint::parse("redis://refused-first.example")}.is_stale());
}

TEST_F(ConnectionAddresses, TimeOutIfAllAreUnreachable) {
    const full_listener unresponsive;
    resolve_names_to({unresponsive.where().port, static_cast<std::uint16_t>(free_port()), unresponsive.where().port});
    const auto where = endpoint::parse("redis://dead.example?connect_timeout=1s");
    EXPECT_TRUE(takes_between(
        1s, 2s, [&] { EXPECT_EQ(error_of([&] { return connection{where}; }).code(), errc::connect_failed); }));
}

TEST_F(ConnectionAddresses, AreAllTriedByTheCore) {
    const full_listener unresponsive;
    resolve_names_to({static_cast<std::uint16_t>(free_port()), unresponsive.where().port, server.port()});
    tranca::connection redis{{.host = "third-works.example", .connect_timeout = 60s}};
    EXPECT_TRUE(takes_between(0s, 10s, [&] { EXPECT_EQ(redis.command({"PING"}).text(), "PONG"); }));
}

TEST_F(ConnectionAddresses, AreNotMixedInACorePool) {
    auto& other = empty_server(1);
    resolve_names_to({server.port(), other.port()});
    tranca::connection redis{"two-servers.example", 6379};
    redis.connect();
    resolve_names_to({other.port(), server.port()});
    std::vector<std::jthread> threads;
    for (int i = 0; i < 8; ++i)
        threads.emplace_back([&] { static_cast<void>(redis.pipeline({{"BLPOP", "empty", "0.2"}, {"INCR", "a"}})); });
    threads.clear();
    kill_connections(server);  // An idle timeout is no reason to leave a server.
    EXPECT_EQ(redis.command({"GET", "a"}).text(), "8");
}

TEST_F(ConnectionAddresses, AreNotLeftByACoreConnectionAfterATimeout) {
    resolve_names_to({server.port(), empty_server(1).port()});
    raw.set("lock:a", "another program");
    tranca::connection redis{{.host = "two-servers.example", .command_timeout = 500ms}};
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return redis.command({"BLPOP", "jobs", 0}); }));
    EXPECT_TRUE(tranca::px_lock(redis, "a").try_acquire().empty());
}

TEST_F(ConnectionAddresses, AreTriedFromTheFirstAgainAfterACoreConnectionHasMetAReplica) {
    const fake_server replica{always_error("READONLY You can't write against a replica.")};
    tcp_proxy master{server.tcp()};
    resolve_names_to({master.where().port, replica.where().port});
    tranca::connection redis{"master-first.example", 6379};
    master.refuse_connections();
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return redis.command({"INCR", "a"}); }));
    master.accept_connections();
    EXPECT_EQ(redis.command({"INCR", "a"}).integer(), 1);
}

TEST_F(ConnectionAddresses, AreTriedByAClientThatStartsOnAHungServer) {
    const fake_server hung{never_replying()};
    resolve_names_to({hung.where().port, server.port()});
    client redis{"redis://hung-first.example?command_timeout=500ms"};
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        std::this_thread::sleep_for(100ms);  // Long enough that the next connection needs its own discovery round.
        try {
            return redis.command("PING").text() == "PONG";
        } catch (const error&) {
            return false;
        }
    }));
}

TEST_F(ConnectionAddresses, ThatRejectTheLoginAreNotUsedAfterAStall) {
    const redis_server locked{{.password = "s3cret"}};
    resolve_names_to({server.port(), locked.port()});
    const std::string url = "redis://two-servers.example?command_timeout=300ms";
    const client redis{url};
    tranca::connection connection{url};
    const auto try_both = [&](const auto& check) {
        check(thrown_by([&] { return mutex(redis, "a").try_acquire(); }));
        check(thrown_by([&] { return tranca::px_lock(connection, "b").try_acquire(); }));
    };
    const auto has_succeeded = [](const std::optional<error>& failure) { EXPECT_FALSE(failure) << failure->what(); };
    try_both(has_succeeded);

    auto stall = frozen(server);
    for (int round = 0; round < 4; ++round)
        try_both([](const std::optional<error>& failure) { EXPECT_TRUE(failure && failure->temporary()); });
    stall.end();
    std::this_thread::sleep_for(500ms);
    try_both(has_succeeded);

    // A core connection would move to the second address now, because it requires all to lead to the same server.
    auto outage = unreachable(server);
    for (int round = 0; round < 4; ++round)
        EXPECT_TRUE(error_of([&] { return mutex(redis, "a").try_acquire(); }).temporary());
    outage.end();
    std::this_thread::sleep_for(500ms);
    try_both(has_succeeded);
}

class StalledDns : public redis_fixture {
protected:
    StalledDns() { resolve_names_to({server.port()}); }
    ~StalledDns() override { set_stalled(false); }

    static void set_stalled(bool is_stalled) {
        is_dns_stalled = is_stalled;
        is_dns_stalled.notify_all();
    }
};

TEST_F(StalledDns, DoesNotBlockAWaiterBeyondItsDeadline) {
    const client redis{"redis://silent.example?connect_timeout=60s"};
    const mutex lock{redis, "a"};
    set_stalled(true);
    EXPECT_TRUE(takes_between(300ms, 2s, [&] {
        const auto failure = error_of([&] { return lock.try_acquire_for(300ms); });
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_FALSE(failure.in_doubt());
    }));
    set_stalled(false);
    EXPECT_TRUE(lock.try_acquire_for(generous_timeout));
}

TEST_F(StalledDns, DoesNotBlockAReleaseBeyondItsTimeouts) {
    const client redis{"redis://silent.example?connect_timeout=500ms&command_timeout=500ms&check_every=0"};
    auto held = mutex{redis, "a", {.ttl = 60s}}.try_acquire_for(generous_timeout);
    set_stalled(true);
    kill_connections(server);
    const stopwatch since_start;
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_LT(since_start.elapsed(), 3s);
    set_stalled(false);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.exists("lock:a") == 0; }));
}

TEST_F(StalledDns, DoesNotKeepAHolderFromReconnecting) {
    const client redis{"redis://silent.example?command_timeout=20s"};
    auto held = mutex{redis, "a", {.ttl = 60s}}.try_acquire_for(generous_timeout);
    set_stalled(true);
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

class DnsChange : public redis_fixture {
protected:
    DnsChange() { resolve_names_to({server.port()}); }

    [[nodiscard]] bool reports(event::kind expected) const {
        return eventually(generous_timeout, [&] { return events.count(expected) == 1; });
    }

    const counters events;
    const client following{"redis://cache.example?check_every=20ms&command_timeout=20s&connect_timeout=20s",
                           {.on_event = events}};
};

TEST_F(DnsChange, MovesAClientOnlyWhenItsAddressHasDisappeared) {
    const redis_server green;
    const auto held = mutex{following, "thing", {.ttl = 600s, .renew_every = 0ms}}.acquire();
    resolve_names_to({green.port(), server.port()});
    EXPECT_TRUE(throughout(500ms, [&] { return static_cast<bool>(held); }));
    resolve_names_to({green.port()});
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
    const auto next = mutex{following, "thing"}.try_acquire();
    EXPECT_EQ(green.raw().exists(lock_key), 1);
}

TEST_F(DnsChange, ToAnUnusableAddressKeepsTheWorkingConnection) {
    const fake_server full{always_error("ERR max number of clients reached")};
    const mutex lock{following, "thing"};
    lock.acquire().release();
    resolve_names_to({full.where().port});
    EXPECT_TRUE(reports(event::kind::discovery_failed));
    EXPECT_TRUE(lock.try_acquire());
    resolve_names_to({static_cast<std::uint16_t>(free_port())});
    EXPECT_TRUE(throughout(500ms, [&] { return !lock.try_acquire().empty(); }));
    EXPECT_EQ(events.count(event::kind::topology_changed), 0U);
}

TEST_F(DnsChange, ToAServerThatRequiresAPasswordKeepsTheWorkingConnection) {
    const fake_server locked{always_error("NOAUTH Authentication required.")};
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({locked.where().port});
    ASSERT_TRUE(reports(event::kind::discovery_failed));
    EXPECT_TRUE(mutex(following, "thing").try_acquire());
}

TEST_F(DnsChange, ToAReplicaIsFollowedOnceThatIsPromoted) {
    fake_server green{after_handshake(always("*1\r\n$5\r\nslave\r\n"))};
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({green.where().port});
    ASSERT_TRUE(reports(event::kind::discovery_failed));
    EXPECT_TRUE(mutex(following, "thing").try_acquire());
    green.reply_with(after_handshake(always("*1\r\n$6\r\nmaster\r\n")));
    EXPECT_TRUE(reports(event::kind::topology_changed));
}

TEST_F(DnsChange, ToAReplicaWithoutTheRoleCommandIsNotFollowed) {
    const redis_server green{{.arguments = {"--rename-command", "ROLE", "", "--replicaof", "127.0.0.1", "1"}}};
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({green.port()});
    ASSERT_TRUE(reports(event::kind::discovery_failed));
    EXPECT_TRUE(mutex(following, "thing").try_acquire());
}

TEST_F(DnsChange, SkipsUnusableAddressesWithinOneRound) {
    const fake_server full{always_error("ERR max number of clients reached")};
    const fake_server replica{after_handshake(always("*1\r\n$5\r\nslave\r\n"))};
    const redis_server green;
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({full.where().port, replica.where().port, green.port()});
    ASSERT_TRUE(reports(event::kind::topology_changed));
    EXPECT_EQ(events.count(event::kind::discovery_failed), 0U);
    const auto held = mutex{following, "thing"}.try_acquire();
    EXPECT_EQ(green.raw().exists(lock_key), 1);
}

TEST_F(DnsChange, ReportsWhyEachAddressFailed) {
    const fake_server replica{after_handshake(always("*1\r\n$5\r\nslave\r\n"))};
    const fake_server locked{always_error("NOAUTH Authentication required.")};
    event_log failures;
    const client redis{"redis://cache.example?check_every=20ms&connect_timeout=20s", failures.options()};
    ASSERT_TRUE(mutex(redis, "thing").try_acquire_for(generous_timeout));
    resolve_names_to({replica.where().port, locked.where().port, free_port()});
    ASSERT_TRUE(eventually(generous_timeout, [&] { return failures.count(event::kind::discovery_failed) > 0; }));
    for (const auto* reason : {"is a replica", "NOAUTH", "Connection refused"})
        EXPECT_THAT(failures.text(), HasSubstr(reason));
}

// The next tests wait for a timeout, so they cannot use the long ones of the fixture's client.
TEST_F(DnsChange, SkipsAnAddressThatNeverReplies) {
    const fake_server hung{never_replying()};
    const redis_server green;
    const client redis{"redis://cache.example?check_every=20ms", {.on_event = events}};
    ASSERT_TRUE(mutex(redis, "before").try_acquire_for(generous_timeout));
    resolve_names_to({hung.where().port, green.port()});
    ASSERT_TRUE(reports(event::kind::topology_changed));
    const auto held = mutex{redis, "thing"}.try_acquire_for(generous_timeout);
    EXPECT_EQ(green.raw().exists(lock_key), 1);
}

TEST_F(DnsChange, ToAPromotedReplicaIsNotDelayedByAHungAddress) {
    fake_server green{after_handshake(always("*1\r\n$5\r\nslave\r\n"))};
    const fake_server hung{never_replying()};
    const fake_server also_hung{never_replying()};
    const client redis{"redis://cache.example?check_every=20ms&command_timeout=60s&connect_timeout=3s",
                       {.on_event = events}};
    ASSERT_TRUE(mutex(redis, "thing").try_acquire_for(generous_timeout));
    resolve_names_to({green.where().port, hung.where().port, also_hung.where().port});
    ASSERT_TRUE(reports(event::kind::discovery_failed));
    green.reply_with(after_handshake(always("*1\r\n$6\r\nmaster\r\n")));
    EXPECT_TRUE(reports(event::kind::topology_changed));
}

TEST_F(DnsChange, ToAProxyWithoutTheRoleCommandIsFollowed) {
    const fake_server proxy{after_handshake(always_closing(ending::close))};
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({proxy.where().port});
    EXPECT_TRUE(reports(event::kind::topology_changed));
}

TEST_F(DnsChange, IsFollowedEvenIfDnsFailsAfterOneAnswer) {
    const tcp_proxy other_address{server.tcp()};
    mutex{following, "thing"}.acquire().release();
    resolve_names_to({other_address.where().port}, later_lookups::fail);
    EXPECT_TRUE(reports(event::kind::topology_changed));
}

TEST_F(DnsChange, ToTheSameDataKeepsLeasesAndQueuePositions) {
    const tcp_proxy other_address{server.tcp()};
    const client direct{server.url()};
    const auto wait_on = [](const client& waiter) {
        return semaphore{waiter, "thing", 1}.try_acquire_for(generous_timeout);
    };
    const auto has_waiters = [&](std::size_t count) {
        return eventually(generous_timeout, [&] {
            return std::cmp_equal(semaphore{direct, "thing", 1}.inspect().waiters, count);
        });
    };
    auto held = wait_on(following);
    auto first = std::async(std::launch::async, wait_on, std::cref(following));
    ASSERT_TRUE(has_waiters(1));
    auto second = std::async(std::launch::async, wait_on, std::cref(direct));
    ASSERT_TRUE(has_waiters(2));
    resolve_names_to({other_address.where().port});
    ASSERT_TRUE(reports(event::kind::topology_changed));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(first.get());
    EXPECT_TRUE(second.get());
}

TEST(DnsChangeDuringAPause, ToAReplicaKeepsTheWorkingConnection) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const redis_server blue;
    const redis_server green{{.arguments = {"--replicaof", "127.0.0.1", "1"}}};
    auto child = process::fork([&] {
        resolve_names_to({blue.port()});
        const client redis{"redis://cache.example?check_every=20ms&command_timeout=20s&connect_timeout=20s"};
        const mutex lock{redis, "thing"};
        lock.acquire().release();
        resolve_names_to({green.port()});
        auto pause = process::start({"sh", "-c", "kill -STOP $PPID && sleep 1 && kill -CONT $PPID"});
        if (pause.wait(generous_timeout) != exit_status{}) return 2;
        const auto held = lock.try_acquire();
        return held ? 0 : 1;
    });
    EXPECT_EQ(child.wait(60s), exit_status{});
}

class DnsChangeForAclUser : public ::testing::Test {
protected:
    DnsChangeForAclUser() {
        add_documented_user(blue, {});
        add_documented_user(green, {});
        resolve_names_to({blue.port()});
    }

    void deny(const std::string& command) { green.checked_command({"ACL", "SETUSER", "app", "-" + command}); }

    void expect_move_is_delayed_by(fault on_green, const std::string& reason) {
        event_log failures;
        const client redis{
            "redis://app:password@cache.example?check_every=20ms&command_timeout=20s"
            "&connect_timeout=20s",
            failures.options()};
        const mutex lock{redis, "thing"};
        const auto acquires_on = [&](redis_server& expected) {
            const auto held = lock.try_acquire_for(generous_timeout);
            return held && expected.raw().exists("lock:thing") == 1;
        };
        ASSERT_TRUE(acquires_on(blue));

        resolve_names_to({green.port()});
        ASSERT_TRUE(eventually(generous_timeout, [&] { return failures.count(event::kind::discovery_failed) > 0; }));
        EXPECT_THAT(failures.text(), HasSubstr(reason));
        EXPECT_TRUE(acquires_on(blue));

        on_green.end();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return acquires_on(green); }));
    }

    redis_server blue;
    redis_server green;
};

TEST_F(DnsChangeForAclUser, AvoidsAServerWithADiskError) { expect_move_is_delayed_by(disk_error(green), "MISCONF"); }

TEST_F(DnsChangeForAclUser, AvoidsABusyServerEvenIfPingIsDenied) {
    deny("ping");
    expect_move_is_delayed_by(busy_script(green), "BUSY");
}

TEST_F(DnsChangeForAclUser, AvoidsAReplicaEvenIfRoleIsDenied) {
    deny("role");
    expect_move_is_delayed_by(demoted(green), "is a replica");
}

TEST(SeedName, ExpandsToAllOfItsAddresses) {
    const fake_server hung{never_replying()}, blank{always("*-1\r\n")},
        working{always(master_address_reply(empty_server().port()))};
    resolve_names_to({hung.where().port, blank.where().port, working.where().port});
    const client redis{"redis-sentinel://sentinels.example/main"};
    EXPECT_TRUE(mutex(redis, "thing").try_acquire_for(generous_timeout));
}

TEST(SeedName, ThatRotatesKeepsTheSubscriptionUntilItsSentinelIsDown) {
    const auto master = master_address_reply(empty_server().port());
    const fake_server followed{always(master)};
    const auto listing_it_as = [&](std::string_view flags) -> responder {
        const request fields{"ip", "127.0.0.1", "port", std::to_string(followed.where().port), "flags", flags};
        return [master, peers = "*1\r\n" + std::string{fields.bytes()}](const seen_command& command) {
            return fake_reply{command.text() == "SENTINEL SENTINELS main" ? peers : master};
        };
    };
    fake_server other{listing_it_as("sentinel")};
    resolve_names_to({followed.where().port});
    const client redis{"redis-sentinel://sentinels.example/main?check_every=20ms&sentinel_timeout=20s"};
    const auto held = mutex{redis, "thing"}.acquire();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return followed.commands("SUBSCRIBE") > 0; }));
    resolve_names_to({other.where().port});
    EXPECT_TRUE(throughout(1s, [&] { return other.commands("SUBSCRIBE") == 0; }));
    other.reply_with(listing_it_as("s_down,sentinel"));
    EXPECT_TRUE(eventually(generous_timeout, [&] { return other.commands("SUBSCRIBE") > 0; }));
}

// The certificate is valid for 127.0.0.1, but not for the name.
TEST(DnsTls, VerifiesTheNameRatherThanTheAddress) {
    const redis_server secure{{.tls = &certificates()}};
    resolve_names_to({secure.tls().port});
    for (const std::string url : {"rediss://other.example", "rediss-cluster://other.example"}) {
        client redis{url + "?connect_timeout=20s&ca_file=" + certificates().ca().native()};
        EXPECT_TRUE(fails_with(errc::tls_failed, "mismatch", [&] { redis.command("PING"); })) << url;
    }
}

}  // namespace
}  // namespace tranca::testing
