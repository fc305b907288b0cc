// Tests that the client detects a new master even if no connection fails, using a fake sentinel and real servers.
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

class SentinelSwitch : public ::testing::Test {
protected:
    [[nodiscard]] client checking_every(milliseconds time) {
        auto where = endpoint_with_sentinels({sentinel.where().port});
        where.check_every = time;  // 0 queries the sentinel only after a failure
        return client{where};
    }
    void announce_master(const redis_server& master) {
        sentinel.reply_with(always(master_address_reply(master.port())));
    }

    replica_pair pair;
    fake_server sentinel{always(master_address_reply(pair.master().port()))};
};

// After a manual failover, the old master keeps accepting writes for a while.
TEST_F(SentinelSwitch, IsDetectedByAWaiterWithoutAnyFailure) {
    redis_server another;
    client redis = checking_every(50ms);
    const client direct{pair.master().url()};
    const auto foreign = mutex{direct, "thing", {.ttl = 60s}}.acquire();
    guard next;
    std::jthread waiter{[&] { next = mutex{redis, "thing", {.ttl = 60s}}.try_acquire_for(60s); }};
    EXPECT_TRUE(wait_for_waiter(pair.master()));
    announce_master(another);
    waiter.join();
    ASSERT_TRUE(next);
    EXPECT_EQ(another.raw().exists(lock_key), 1);
    announce_master(pair.master());
    EXPECT_TRUE(eventually(
        10s, [&] { return redis.command("PING").text() == "PONG" && redis.server().port == pair.master().port(); }));
    EXPECT_FALSE(next.extend());  // the extension goes to the current master, which has a different holder
}

// The old master keeps running behind a network partition, and still considers itself the master.
TEST_F(SentinelSwitch, IsFollowedOverAPartition) {
    tcp_proxy proxy{pair.master().tcp()};
    sentinel.reply_with(always(master_address_reply(proxy.where().port)));
    auto where = endpoint_with_sentinels({sentinel.where().port});
    where.command_timeout = 500ms;
    where.connect_timeout = 500ms;
    client redis{where};
    auto held = mutex{redis, "thing", {.ttl = 30s, .renew_every = 1s}}.acquire();
    const auto lost = held.lost();
    pair.wait_in_sync();
    pair.stop_replication();  // promotes the replica
    proxy.black_hole(direction::to_server);
    proxy.black_hole(direction::to_client);
    announce_master(pair.replica());
    EXPECT_TRUE(mutex(redis, "other").try_acquire_for(60s));
    const auto first = held.safe_until();
    EXPECT_TRUE(eventually(20s, [&] { return held.safe_until() > first || lost.stop_requested(); }));
    EXPECT_FALSE(lost.stop_requested());
    proxy.pass();  // the delayed requests now reach the old master, which must be harmless
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(pair.replica().raw().exists(lock_key), 0);
    EXPECT_EQ(redis.server().port, pair.replica().port());
}

// A manual demotion leaves the connections open, so a single READONLY error must make the client replace them all.
TEST_F(SentinelSwitch, IsDetectedOnTheFirstReadonlyError) {
    client redis = checking_every(0ms);
    {
        std::vector<std::jthread> threads;  // each one leaves an idle connection behind
        for (int i = 0; i < 4; ++i)
            threads.emplace_back([&] { redis.command("BLPOP", "nothing", "0.2"); });
    }
    auto held = mutex{redis, "thing"}.acquire();
    pair.wait_in_sync();
    pair.switch_over();
    announce_master(pair.replica());
    EXPECT_TRUE(fails_with(errc::read_only, [&] { redis.command("SET", "probe", "1"); }));
    for (int i = 0; i < 8; ++i)
        EXPECT_EQ(redis.command("SET", "probe", "2").text(), "OK");
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(pair.replica().raw().exists(lock_key), 0);
}

// The client must stay with a working master if a sentinel is unresponsive or does not know the master.
TEST_F(SentinelSwitch, ClientKeepsItsMasterIfASentinelFails) {
    client redis = checking_every(1ms);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    for (const auto& respond : {never_replying(), always_closing(ending::reset), garbage(), always("*-1\r\n"),
                                always_error("IDONTKNOW yet")}) {
        sentinel.reply_with(respond);
        const auto queries_before = sentinel.commands().size();
        EXPECT_TRUE(eventually(10s, [&] {
            EXPECT_EQ(redis.command("PING").text(), "PONG");
            return sentinel.commands().size() > queries_before;
        }));
        EXPECT_EQ(redis.command("PING").text(), "PONG");
    }
}

// ACLs can differ between masters, and a client must not acquire a lock on a master where it could not release it.
TEST_F(SentinelSwitch, PermissionsAreCheckedAgainOnTheNewMaster) {
    redis_server next;
    next.checked_command({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    const client redis = checking_every(1ms);
    const mutex lock{redis, "thing", {.ttl = 60s}};
    const auto error_code_of = [&](const std::function<void()>& operation) {
        const auto failure = thrown_by(operation);
        EXPECT_EQ(next.checked_command({"EXISTS", lock_key}).integer, 0);
        return failure ? failure->reason() : errc::server;
    };
    EXPECT_TRUE(lock.try_acquire());
    announce_master(next);
    EXPECT_EQ(error_code_of([&] {
                  EXPECT_TRUE(eventually(10s, [&] { return lock.try_acquire().empty(); }));  // throws after the switch
              }),
              errc::no_permission);
    announce_master(pair.master());
    EXPECT_TRUE(eventually(10s, [&] { return !thrown_by([&] { return lock.try_acquire(); }); }));
    // Now switch masters in the middle of a wait.
    const client direct{pair.master().url()};
    const auto foreign = mutex{direct, "thing", {.ttl = 60s}}.acquire();
    const std::jthread switching{[&] {
        EXPECT_TRUE(wait_for_waiter(pair.master()));
        announce_master(next);
    }};
    EXPECT_EQ(error_code_of([&] { static_cast<void>(lock.try_acquire_for(60s)); }), errc::no_permission);
}

// One thread is still checking permissions on the old master when another thread discovers the new one.
TEST_F(SentinelSwitch, PermissionsOnTheOldMasterDoNotApplyToTheNewOne) {
    redis_server next;
    next.checked_command({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    tcp_proxy proxy{pair.master().tcp()};
    sentinel.reply_with(always(master_address_reply(proxy.where().port)));
    auto where = endpoint_with_sentinels({sentinel.where().port});
    where.check_every = 1ms;
    where.command_timeout = 30s;
    client redis{where};
    redis.command("PING");
    proxy.hold_reply("EVAL");
    auto failure = std::async(std::launch::async, [&] {
        return error_of([&] { return mutex{redis, "thing"}.try_acquire(); });
    });
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    announce_master(next);
    EXPECT_TRUE(eventually(10s, [&] {
        redis.command("PING");
        return redis.server().port == next.port();
    }));
    proxy.forward_held();
    EXPECT_EQ(failure.get().reason(), errc::no_permission);
    EXPECT_EQ(next.checked_command({"EXISTS", lock_key}).integer, 0);
}

TEST_F(SentinelSwitch, IsNotDelayedByASentinelThatHangs) {
    tcp_proxy first{sentinel.where()}, second{sentinel.where()};
    auto where = endpoint_with_sentinels({first.where().port, second.where().port, sentinel.where().port});
    where.check_every = 50ms;
    where.sentinel_timeout = where.connect_timeout = 60s;
    client redis{where};
    redis.command("PING");
    first.black_hole(direction::to_client);
    const redis_server another;
    announce_master(another);
    EXPECT_TRUE(
        eventually(generous_timeout, [&] { return redis.command("PING"), redis.server().port == another.port(); }));
}

}  // namespace
}  // namespace tranca::testing
