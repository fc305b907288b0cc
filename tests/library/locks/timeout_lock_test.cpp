// Stage 2, timeout_lock. primitives_test.cpp covers what it shares with the other locks.
#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

using TimeoutLock = stage_fixture;

TEST_F(TimeoutLock, SetsATtlAfterSetnxAndChecksThatOfABusyLock) {
    const timeout_lock lock{proxied, "thing", {5s}};
    EXPECT_THAT(commands_of_attempt(lock), ElementsAre("SETNX lock:thing OWNER", "PEXPIRE lock:thing 5000"));
    EXPECT_THAT(commands_of_attempt(lock), ElementsAre("SETNX lock:thing OWNER", "TTL lock:thing"));
}

// The first client sends its PEXPIRE late. By then the lock has another owner, whose lease it shortens.
TEST_F(FailureMode, TimeoutLockSetsItsTtlInASecondCommand) {
    const auto holders = [&]<class Lock>(const Lock& late, const Lock& next) {
        proxy.hold("PEXPIRE");
        auto attempt = begin_attempt(late);
        raw.del("lock:thing");  // A waiter gave the key a TTL, which has now expired.
        const auto second = next.try_acquire();
        proxy.forward_held();
        attempt.wait();
        let_expire(1s);
        const auto third = next.try_acquire();
        return int{!!second} + int{!!third};
    };
    const lock_options brief{.ttl = 1s}, lasting{.ttl = 60s};
    EXPECT_EQ(holders(timeout_lock{proxied, "thing", brief}, timeout_lock{redis, "thing", lasting}), 2);
    raw.flush();
    EXPECT_EQ(holders(px_lock{proxied, "thing", brief}, px_lock{redis, "thing", lasting}), 1);
}

TEST_F(TimeoutLock, IsTheOnlyLockThatGivesAForeignKeyATtl) {
    raw.set("lock:thing", "foreign");
    EXPECT_TRUE(naive_lock(redis, "thing").try_acquire().empty());
    EXPECT_TRUE(px_lock(redis, "thing").try_acquire().empty());
    EXPECT_EQ(raw.pttl("lock:thing"), -1);
    EXPECT_TRUE(timeout_lock(redis, "thing", {5s}).try_acquire().empty());
    EXPECT_EQ(raw.get("lock:thing"), "foreign");
    EXPECT_GT(raw.pttl("lock:thing"), 4'000);
}

// TTL returns 0 during the last half second, which the book's first printing mistook for a missing TTL.
TEST_F(TimeoutLock, DoesNotProlongAnExpiringKey) {
    raw.set("lock:thing", "dead", 400ms);
    EXPECT_TRUE(is_granted(timeout_lock(redis, "thing", {.ttl = 60s, .poll = 50ms}).try_acquire_for(10s)));
}

TEST_F(TimeoutLock, ReleasesItsKeyIfItsTtlIsRejected) {
    const acl_user user{server, "app", {"~*", "+@all", "-expire", "-pexpire"}};
    const timeout_lock lock{connection{user.url()}, "thing"};
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return lock.try_acquire(); }));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(TimeoutLock, IsNotGrantedIfItsKeyIsGoneBeforeItHasATtl) {
    proxy.hold("PEXPIRE");
    auto attempt = in_background([&] { return timeout_lock{proxied, "thing"}.try_acquire(); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    raw.del(lock_key);
    proxy.forward_held();
    EXPECT_TRUE(attempt.get().empty());
}

}  // namespace
}  // namespace tranca::testing
