// The client must notice a new master even if no connection fails. Each test has one sentinel and two servers.
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

class SentinelSwitch : public ::testing::Test {
protected:
    [[nodiscard]] client checking_every(milliseconds time) {
        auto where = asking({sentinel.where().port});
        where.check_every = time;  // 0: only after a failure
        return client{where};
    }
    void name_master(const redis_server& master) { sentinel.reply_with(always(naming(master.port()))); }

    replica_pair pair;
    fake_server sentinel{always(naming(pair.master().port()))};
};

// An operator's old master goes on for a while as if nothing had happened.
TEST_F(SentinelSwitch, IsNoticedByAWaitWithoutAnyFailure) {
    redis_server another;
    client redis = checking_every(50ms);
    const client of_master{pair.master().url()};
    const auto foreign = mutex{of_master, "thing", {.lease = {.ttl = 60s}}}.acquire();
    guard next;
    std::jthread waiter{[&] { next = mutex{redis, "thing", {.lease = {.ttl = 60s}}}.try_acquire_for(60s); }};
    EXPECT_TRUE(gets_a_waiter(pair.master()));
    name_master(another);
    waiter.join();
    ASSERT_TRUE(next);
    EXPECT_EQ(another.raw().exists(lock_key), 1);
    name_master(pair.master());
    EXPECT_TRUE(eventually(
        10s, [&] { return redis.command("PING").text() == "PONG" && redis.server().port == pair.master().port(); }));
    EXPECT_FALSE(next.extend());  // what it holds is looked for there, too
}

// The old master lives on behind a network that carries nothing any more, and takes itself for the master all the time.
TEST_F(SentinelSwitch, IsFollowedOverAPartition) {
    tcp_proxy proxy{pair.master().tcp()};
    sentinel.reply_with(always(naming(proxy.where().port)));
    auto where = asking({sentinel.where().port});
    where.command_timeout = 500ms;
    where.connect_timeout = 500ms;
    client redis{where};
    auto held = mutex{redis, "thing", {.lease = {.ttl = 30s, .renew_every = 1s}}}.acquire();
    const auto lost = held.lost();
    pair.wait_in_sync();
    pair.stop_replication();  // and so promoted
    proxy.black_hole(direction::to_server);
    proxy.black_hole(direction::to_client);
    name_master(pair.replica());
    EXPECT_TRUE(mutex(redis, "other").try_acquire_for(60s));
    const auto first = held.safe_until();
    EXPECT_TRUE(eventually(20s, [&] { return held.safe_until() > first || lost.stop_requested(); }));
    EXPECT_FALSE(lost.stop_requested());
    proxy.pass();  // what was under way arrives there now, and is nobody's concern
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(pair.replica().raw().exists(lock_key), 0);
    EXPECT_EQ(redis.server().port, pair.replica().port());
}

// Demoted by hand, its connections not killed: READONLY is the only sign, and one is enough.
TEST_F(SentinelSwitch, IsNoticedByTheFirstReadonly) {
    client redis = checking_every(0ms);
    {
        std::vector<std::jthread> threads;  // so many idle connections
        for (int i = 0; i < 4; ++i)
            threads.emplace_back([&] { redis.command("BLPOP", "nothing", "0.2"); });
    }
    auto held = mutex{redis, "thing"}.acquire();
    pair.wait_in_sync();
    pair.switch_over();
    name_master(pair.replica());
    EXPECT_TRUE(fails_with(errc::read_only, [&] { redis.command("SET", "probe", "1"); }));
    for (int i = 0; i < 8; ++i)
        EXPECT_EQ(redis.command("SET", "probe", "2").text(), "OK");
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(pair.replica().raw().exists(lock_key), 0);
}

// A sentinel that is silent or does not know is no reason to leave a master that replies.
TEST_F(SentinelSwitch, ClientKeepsItsMasterIfASentinelFails) {
    client redis = checking_every(1ms);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    for (const auto& respond :
         {never_replying(), closing(ending::reset), garbage(), always("*-1\r\n"), always_error("IDONTKNOW yet")}) {
        sentinel.reply_with(respond);
        const auto asked = sentinel.commands().size();
        EXPECT_TRUE(eventually(10s, [&] {
            EXPECT_EQ(redis.command("PING").text(), "PONG");
            return sentinel.commands().size() > asked;
        }));
        EXPECT_EQ(redis.command("PING").text(), "PONG");
    }
}

// What the account may do at one master says nothing of the next one. What it cannot release there it does not take.
TEST_F(SentinelSwitch, RightsAreCheckedAgainAtTheNewMaster) {
    redis_server next;
    next.must({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    const client redis = checking_every(1ms);
    const mutex lock{redis, "thing", {.lease = {.ttl = 60s}}};
    const auto refusal_after = [&](const std::function<void()>& ask) {
        const auto failure = thrown_by(ask);
        EXPECT_EQ(next.must({"EXISTS", lock_key}).integer, 0);
        return failure ? failure->reason() : errc::server;
    };
    EXPECT_TRUE(lock.try_acquire());
    name_master(next);
    EXPECT_EQ(refusal_after([&] {
                  EXPECT_TRUE(eventually(10s, [&] { return lock.try_acquire().empty(); }));  // until it has asked again
              }),
              errc::no_permission);
    name_master(pair.master());
    EXPECT_TRUE(eventually(10s, [&] { return !thrown_by([&] { return lock.try_acquire(); }); }));
    // In the middle of a wait.
    const client of_master{pair.master().url()};
    const auto foreign = mutex{of_master, "thing", {.lease = {.ttl = 60s}}}.acquire();
    const std::jthread switching{[&] {
        EXPECT_TRUE(gets_a_waiter(pair.master()));
        name_master(next);
    }};
    EXPECT_EQ(refusal_after([&] { static_cast<void>(lock.try_acquire_for(60s)); }), errc::no_permission);
}

// One thread still checks its rights at the old master, while another one has found the next master.
TEST_F(SentinelSwitch, RightsAtTheOldMasterDoNotCountForTheNewOne) {
    redis_server next;
    next.must({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    tcp_proxy proxy{pair.master().tcp()};
    sentinel.reply_with(always(naming(proxy.where().port)));
    auto where = asking({sentinel.where().port});
    where.check_every = 1ms;
    where.command_timeout = 30s;
    client redis{where};
    redis.command("PING");
    proxy.hold_reply("EVAL");
    auto failure = std::async(std::launch::async, [&] {
        return error_of([&] { return mutex{redis, "thing"}.try_acquire(); });
    });
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    name_master(next);
    EXPECT_TRUE(eventually(10s, [&] {
        redis.command("PING");
        return redis.server().port == next.port();
    }));
    proxy.let_go();
    EXPECT_EQ(failure.get().reason(), errc::no_permission);
    EXPECT_EQ(next.must({"EXISTS", lock_key}).integer, 0);
}

TEST_F(SentinelSwitch, IsNotDelayedByASentinelThatHangs) {
    tcp_proxy first{sentinel.where()}, second{sentinel.where()};
    auto where = asking({first.where().port, second.where().port, sentinel.where().port});
    where.check_every = 50ms;
    where.sentinel_timeout = where.connect_timeout = 60s;
    client redis{where};
    redis.command("PING");
    first.black_hole(direction::to_client);
    const redis_server another;
    name_master(another);
    EXPECT_TRUE(
        eventually(generous_timeout, [&] { return redis.command("PING"), redis.server().port == another.port(); }));
}

}  // namespace
}  // namespace tranca::testing
