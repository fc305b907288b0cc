// Tests master discovery through Sentinel: which sentinels are queried, the timeouts, and the errors if it fails.
#include "managed/contract/primitives.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

using SentinelDiscovery = sentinel_fixture;

TEST_F(SentinelDiscovery, RoutesEveryPrimitiveToTheMaster) {
    client redis{url + "&client_name=mine"};
    EXPECT_TRUE(redis.server().host.empty());
    for (const auto& primitive : all_primitives()) {
        if (primitive.master_count > 1) continue;
        const auto lock = primitive.make({&redis, 1}, {.name = primitive.title, .ttl = 60s});
        auto held = lock.try_acquire();
        ASSERT_TRUE(held) << primitive.title;
        EXPECT_TRUE(primitive.make_rival({&redis, 1}, {.name = primitive.title, .ttl = 60s}).try_acquire().empty())
            << primitive.title;
        EXPECT_TRUE(held.extend()) << primitive.title;
        EXPECT_EQ(held.release(), release_result::released) << primitive.title;
    }
    EXPECT_EQ(redis.server().port, set.master_port());
    client elsewhere{set.url() + "/3"};
    elsewhere.command("SET", "here", "1");
    EXPECT_EQ(
        set.master().checked_command({"EVAL", "redis.call('SELECT', 3) return redis.call('EXISTS', 'here')", "0"}), 1);
}

TEST_F(SentinelDiscovery, FindsTheMasterWithAMinorityOfSentinels) {
    fake_server working{always(master_address_reply(set.master_port()))};
    fake_server silent{never_replying()};
    auto where = endpoint_with_sentinels({silent.where().port, free_port(), working.where().port});
    where.sentinel_timeout = 200ms;
    where.command_timeout = 500ms;
    client redis{where};
    redis.command("PING");
    EXPECT_TRUE(fails_with(errc::timeout, [&] { redis.command("BLPOP", "nothing", "1"); }));  // triggers rediscovery
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    EXPECT_GE(working.commands(matching_regex("GET-MASTER-ADDR")), 2u);
}

// Each sentinel takes half of the timeout to reply, as a TLS handshake with another continent might.
TEST_F(SentinelDiscovery, WaitsForSlowSentinelsAfterAnUnresponsiveOne) {
    const auto late_reply = [master = set.master_port()](const seen_command&) {
        return fake_reply{.bytes = master_address_reply(master), .after = 3s};
    };
    fake_server silent{never_replying()}, distant{late_reply}, also_distant{late_reply};
    auto where = endpoint_with_sentinels({silent.where().port, distant.where().port, also_distant.where().port});
    where.sentinel_timeout = where.connect_timeout = where.command_timeout = 6s;
    const client redis{where};
    EXPECT_TRUE(mutex(redis, "thing").try_acquire());
}

TEST_F(SentinelDiscovery, SkipsAnOutdatedSentinel) {
    const auto master = set.master_port();
    const auto replica = set.server(set.server(0).port() == master ? 1 : 0).port();
    fake_server outdated{always(master_address_reply(replica))};
    fake_server up_to_date{always(master_address_reply(master))};
    client redis{endpoint_with_sentinels({outdated.where().port, up_to_date.where().port})};
    EXPECT_EQ(redis.command("ROLE")[0].text(), "master");
    const auto failure = error_of([&] { client{endpoint_with_sentinels({outdated.where().port})}.command("PING"); });
    EXPECT_EQ(failure.reason(), errc::connect_failed);
    EXPECT_THAT(failure.what(), AllOf(HasSubstr(std::to_string(replica)), HasSubstr("slave")));
}

TEST_F(SentinelDiscovery, SkipsASentinelWithAnInvalidReply) {
    fake_server up_to_date{always(master_address_reply(set.master_port()))};
    for (const auto* invalid_reply :
         {"+OK\r\n", "*0\r\n", "*2\r\n$1\r\nh\r\n$1\r\nx\r\n", "*2\r\n$1\r\nh\r\n$5\r\n99999\r\n",
          "*2\r\n$0\r\n\r\n$1\r\n1\r\n", ":1\r\n", "-IDONTKNOW I have not enough information\r\n", "rubbish\r\n"}) {
        fake_server broken{always(invalid_reply)};
        client redis{endpoint_with_sentinels({broken.where().port, up_to_date.where().port})};
        EXPECT_EQ(redis.command("PING").text(), "PONG") << invalid_reply;
    }
}

TEST_F(SentinelDiscovery, UnknownMasterNameIsAPermanentError) {
    auto where = endpoint_with_sentinels({set.sentinel_port(0), set.sentinel_port(1)});
    where.master_name = "nobody";
    const client redis{where};
    const stopwatch since_start;
    EXPECT_TRUE(fails_with(errc::unknown_master, "nobody", [&] { return mutex(redis, "thing").try_acquire_for(60s); }));
    EXPECT_LT(since_start.elapsed(), 20s);
}

TEST_F(SentinelDiscovery, ErrorNamesAllDeadSentinelsButNoPassword) {
    const auto one = free_port();
    const auto two = free_port();
    auto where = endpoint_with_sentinels({one, two});
    where.sentinel_password = "hunter2";
    where.password = "hunter3";
    const client redis{where};
    const auto failure = error_of([&] { return mutex(redis, "thing").acquire(); });
    EXPECT_EQ(failure.reason(), errc::connect_failed);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_THAT(failure.what(), AllOf(HasSubstr(std::to_string(one)), HasSubstr(std::to_string(two)),
                                      HasSubstr(std::string{sentinel_set::name}), Not(HasSubstr("hunter"))));
}

TEST_F(SentinelDiscovery, TimesOutOnUnresponsiveSentinelsAndMasters) {
    const full_listener unresponsive;
    fake_server frozen{never_replying()};
    fake_server first_sentinel{always(master_address_reply(frozen.where().port))};
    fake_server second_sentinel{always(master_address_reply(frozen.where().port))};
    auto where =
        endpoint_with_sentinels({unresponsive.where().port, first_sentinel.where().port, second_sentinel.where().port});
    where.sentinel_timeout = 100ms;
    where.connect_timeout = 200ms;
    const stopwatch since_start;
    EXPECT_TRUE(fails_with(errc::connect_failed, [&] { client{where}.command("PING"); }));
    EXPECT_LT(since_start.elapsed(), 2s);
    EXPECT_EQ(frozen.connections_seen(), 1u);  // the same address is not tried twice
}

TEST_F(SentinelDiscovery, IsSharedByThreadsAndRateLimited) {
    fake_server sentinel{always(master_address_reply(set.master_port()))};
    client redis{endpoint_with_sentinels({sentinel.where().port})};
    fake_server uninformed{always_error("IDONTKNOW yet")};
    const client without_master{endpoint_with_sentinels({uninformed.where().port})};
    std::vector<std::jthread> threads;
    for (int i = 0; i < 16; ++i)
        threads.emplace_back([&, i] {
            redis.command("PING");
            const mutex lock{without_master, "thing" + std::to_string(i)};
            EXPECT_TRUE(fails_with(errc::unavailable, [&] { return lock.try_acquire_for(1s); }));
        });
    threads.clear();
    EXPECT_LE(sentinel.connections_seen(), 3u);  // one for discovery, plus a check every second
    EXPECT_GE(uninformed.connections_seen(), 2u);
    EXPECT_LE(uninformed.connections_seen(), 100u);  // at most one every 50 ms
}

// The sentinel learns the master's address only after the client has started to wait.
TEST_F(SentinelDiscovery, IsRepeatedUntilTheDeadline) {
    fake_server sentinel{always_error("IDONTKNOW yet")};
    const client redis{endpoint_with_sentinels({sentinel.where().port})};
    const std::jthread updater{[&] {
        EXPECT_TRUE(eventually(30s, [&] { return sentinel.connections_seen() >= 3; }));
        sentinel.reply_with(always(master_address_reply(set.master_port())));
    }};
    EXPECT_TRUE(mutex(redis, "thing").try_acquire_for(60s));
}

// The process forks while one thread is constantly querying the sentinels and another is waiting for a sentinel that
// never replies.
TEST_F(SentinelDiscovery, IsRepeatedInAForkedChild) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    auto where = endpoint_with_sentinels({set.sentinel_port(0), set.sentinel_port(1)});
    where.check_every = 1ms;
    client redis{where};
    const auto held = mutex{redis, "thing", {.ttl = 60s}}.acquire();
    std::jthread busy{[&](const std::stop_token& stop) {
        while (!stop.stop_requested())
            redis.command("PING");
    }};
    auto sentinel = std::make_optional<fake_server>(never_replying());
    auto with_long_timeout = endpoint_with_sentinels({sentinel->where().port});
    with_long_timeout.sentinel_timeout = 60s;
    client searching{with_long_timeout};
    std::jthread waiting{[&] { EXPECT_TRUE(thrown_by([&] { searching.command("PING"); })); }};
    ASSERT_TRUE(eventually(10s, [&] { return !sentinel->commands().empty(); }));
    sentinel->reply_with(always(master_address_reply(set.master_port())));
    for (int i = 0; i < 10; ++i) {
        child_process child{[&] {
            EXPECT_TRUE(redis.server().host.empty());
            EXPECT_TRUE(mutex(redis, "thing").try_acquire().empty());
            EXPECT_TRUE(mutex(redis, "other").try_acquire());
            EXPECT_EQ(searching.command("PING").text(), "PONG");
        }};
        ASSERT_EQ(child.wait(20s), exited(0));
    }
    sentinel.reset();
    EXPECT_TRUE(held);
}

TEST(SentinelPasswords, SentinelsAndServersUseSeparatePasswords) {
    sentinel_set guarded{{.server_password = "server-secret", .sentinel_password = "sentinel-secret"}};
    client redis{guarded.url(":server-secret@") + "?sentinel_password=sentinel-secret"};
    EXPECT_EQ(redis.command("ROLE")[0].text(), "master");
    for (const auto& url :
         {guarded.url(":server-secret@"), guarded.url(":wrong@") + "?sentinel_password=sentinel-secret"}) {
        const auto failure = error_of([&] { client{url}.command("PING"); });
        EXPECT_EQ(failure.reason(), errc::authentication);
        EXPECT_THAT(failure.what(), Not(HasSubstr("secret")));
    }
}

TEST(SentinelPasswords, RotatingCredentialsApplyOnlyToTheMaster) {
    sentinel_set guarded{{.server_password = "of-the-servers"}};
    const auto calls = std::make_shared<std::atomic<int>>();
    const auto provider = [calls] {
        ++*calls;
        return credentials{.password = "of-the-servers", .expires_at = std::chrono::system_clock::now() + 300ms};
    };
    const client redis{guarded.url(), {.credentials = provider}};
    auto held = mutex(redis, "a").acquire();
    const int before = *calls;
    EXPECT_TRUE(eventually(generous_timeout, [&] { return *calls > before + 1; }));
    EXPECT_EQ(held.release(), release_result::released);
}

// If the ACL user may not run ROLE, the client trusts the sentinels without verifying the master.
TEST_F(SentinelDiscovery, WorksWithoutPermissionToRunRole) {
    for (std::size_t i = 0; i < sentinel_set::size; ++i)
        set.server(i).checked_command({"ACL", "SETUSER", "narrow", "on", ">pw", "~*", "+@all", "-role"});
    const client redis{set.url("narrow:pw@")};
    EXPECT_TRUE(mutex(redis, "thing").try_acquire());
}

// A master that returns temporary errors does not cause a failover, so the client must keep retrying on it.
using SentinelStates = sentinel_fixture;

TEST_F(SentinelStates, WaitSurvivesTemporaryErrorsOfTheMaster) {
    client redis{url + "&client_name=to-be-killed"};
    const mutex lock{redis, "thing"};
    EXPECT_TRUE(lock.try_acquire());
    auto& master = set.master();
    for (auto* const begin : {no_replicas, out_of_memory, loading}) {
        if (begin == loading && !can_prolong_loading(master)) GTEST_SKIP() << "this server cannot be kept loading";
        auto state = begin(master);
        EXPECT_TRUE(thrown_by([&] { return lock.try_acquire(); }).value().temporary());
        const auto ending = call_after(100ms, [&] { state.end(); });
        EXPECT_TRUE(lock.try_acquire_for(30s));
        EXPECT_EQ(redis.server().port, master.port());
    }
}

TEST_F(SentinelDiscovery, NeedsOnlyThePermissionToAskForTheMaster) {
    for (std::size_t i = 0; i < sentinel_set::size; ++i)
        ASSERT_EQ(set.sentinel_command(i, {"ACL", "SETUSER", "narrow", "on", ">pw", "resetchannels",
                                           "+sentinel|get-master-addr-by-name"}),
                  "OK");
    const client redis{url + "&sentinel_user=narrow&sentinel_password=pw"};
    EXPECT_TRUE(mutex(redis, "thing").try_acquire_for(generous_timeout));
}

}  // namespace
}  // namespace tranca::testing
