// Tests the administrative functions inspect(), find_locks() and force_release().
#include <unistd.h>

#include <tranca/tranca.hpp>

#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class LockState : public mutex_fixture {
protected:
    [[nodiscard]] static std::vector<std::string> names_of(const std::vector<lock_state>& found) {
        std::vector<std::string> names;
        for (const auto& each : found)
            names.push_back(each.name);
        return names;
    }
};

TEST_F(LockState, ReportsHolderRemainingTimeAndWaiters) {
    const auto free = lock_with().inspect();
    EXPECT_EQ(free.name, lock_key);
    EXPECT_FALSE(free.held() || free.waiters || free.never_expires());

    auto options = with_ttl(60s);
    options.label = "billing|on|four";
    const auto held = lock_with(options).acquire();
    const auto seen = simulated_process()->lock.inspect();
    EXPECT_TRUE(seen.held());
    EXPECT_EQ(seen.label(), "billing|on|four");
    EXPECT_GT(seen.remaining().value_or(0ms), 40s);
    EXPECT_LE(seen.remaining().value_or(0ms), 60s);
    EXPECT_FALSE(seen.waiters);

    const auto other = simulated_process();
    const waiter next{other->lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_TRUE(lock_with().inspect().waiters);
}

TEST_F(LockState, WrongTypeErrorNamesTheKey) {
    make_wrong_type(server, lock_key);
    EXPECT_TRUE(fails_with(errc::wrong_type, lock_key, [&] { return lock_with().inspect(); }));
}

// A key without a TTL was set by another program or by an operator. The library must not expire or overwrite it, even
// if its value looks like a timestamp.
TEST_F(LockState, LockWithoutTtlNeverExpires) {
    for (const std::string value : {"foreign", "1000|1000|1000", "a value with a dash at offset 32-"}) {
        raw.set(lock_key, value);
        const auto seen = lock_with().inspect();
        EXPECT_TRUE(seen.never_expires());
        EXPECT_EQ(seen.label(), "");
        EXPECT_TRUE(lock_with().try_acquire_for(200ms).empty());
        EXPECT_TRUE(multi_mutex(redis, {"thing", "other"}).try_acquire_for(20ms).empty());
        EXPECT_EQ(raw.get(lock_key), value);
        EXPECT_EQ(raw.pttl(lock_key), -1);
    }
}

TEST_F(LockState, FindLocksListsAllSorted) {
    const auto second = mutex{redis, "b"}.acquire();
    const auto first = mutex{redis, "a"}.acquire();
    raw.set("lock:c", "");
    raw.checked_command({"LPUSH", "lock:a list", "x"});
    raw.set("unlock:d", "x");
    const auto all = find_locks(redis);
    EXPECT_THAT(names_of(all), ElementsAre("lock:a", "lock:b", "lock:c"));
    EXPECT_THAT(all.at(1).label(), ::testing::EndsWith(":" + std::to_string(::getpid()))) << "the default label";
    EXPECT_TRUE(all.at(2).never_expires());
    EXPECT_THAT(names_of(find_locks(redis, "lock:[bc]")), ElementsAre("lock:b", "lock:c"));
    raw.checked_command({"EVAL", "for i = 1, 2500 do redis.call('SET', 'many:' .. i, i, 'PX', 60000) end", "0"});
    EXPECT_EQ(find_locks(redis, "many:*").size(), 2500u);
}

TEST_F(LockState, LockThatExpiresDuringTheScanIsNotListed) {
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url()};
    occupy();
    proxy.hold_reply("SCAN");
    auto locks = std::async(std::launch::async, [&] { return find_locks(through); });
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    raw.del(lock_key);
    proxy.forward_held();
    EXPECT_THAT(locks.get(), IsEmpty());
}

TEST_F(LockState, ForceReleaseWakesAWaiter) {
    auto held = lock_with(with_ttl(60s)).acquire();
    const auto other = simulated_process();
    const waiter next{other->lock};
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_TRUE(lock_with().force_release());
    EXPECT_TRUE(next.granted_within(wake_timeout));
    EXPECT_EQ(held.release(), release_result::taken);
}

// The waiters of the holder's own process sleep in its local queue, not on the server.
TEST_F(LockState, ForceReleaseWakesTheLocalQueue) {
    const auto lock = lock_with(with_ttl(60s));
    const std::vector<std::function<bool()>> cases{
        [&] { return lock.force_release(); },
        [&] { return lock_with(with_ttl(5s)).force_release(); },
        [&] {
            const auto state = inspect(redis, lock_key);
            return force_release(redis, state, state.holders.at(0));
        },
    };
    for (const auto& release : cases) {
        const auto held = lock.acquire();
        const waiter next{lock};
        ASSERT_TRUE(next.wait_until_blocked());
        EXPECT_TRUE(release());
        EXPECT_TRUE(next.granted_within(5s));
        EXPECT_FALSE(held);
    }
}

TEST_F(LockState, ForceReleaseDeletesAnyValue) {
    for (const std::string value : {"", "foreign", "0123456789abcdef0123456789abcdef and much more of it"}) {
        raw.set(lock_key, value);
        EXPECT_TRUE(lock_with().force_release()) << value;
        EXPECT_FALSE(exists()) << value;
    }
    EXPECT_FALSE(lock_with().force_release());
}

TEST_F(LockState, OmitsHelperKeysAndNumbersOfUnnumberedPermits) {
    const auto permits = semaphore{redis, "calls", 3}.weighted(2).acquire();
    const auto writer = shared_mutex{redis, "{shop}:7"}.acquire();
    const auto found = find_locks(redis, "*");
    ASSERT_THAT(names_of(found), ElementsAre("lock:{shop}:7", "semaphore:calls"));
    EXPECT_THAT(found[1].holders.at(0).numbers, IsEmpty());
}

TEST_F(LockState, LockThatCannotBeReadIsNotShownAsFree) {
    raw.checked_command({"ACL", "SETUSER", "blind", "on", ">secret", "~*", "+@all", "-get"});
    const client blind{server.url_as("blind", "secret")};
    const auto held = lock_with().acquire();
    EXPECT_TRUE(fails_with(errc::no_permission, lock_key, [&] { return inspect(blind, lock_key); }));
    EXPECT_TRUE(fails_with(errc::no_permission, lock_key, [&] { return find_locks(blind); }));
}

// If the helper keys expired early, a semaphore would lose its limit, and a new reader would get a fencing token that
// invalidates the existing readers.
TEST_F(LockState, HelperKeysOutliveTheLongestLease) {
    const auto use_briefly = [&] {
        EXPECT_TRUE(semaphore(redis, "a", 2, {.numbered = true}).acquire());
        EXPECT_TRUE(shared_mutex(redis, "b").shared().acquire().extend());
    };
    use_briefly();
    const auto permit = semaphore{redis, "a", 2, {.ttl = 2h, .numbered = true}}.acquire();
    const auto reader = shared_mutex{redis, "b", {.ttl = 2h}}.shared().acquire();
    use_briefly();
    EXPECT_GT(milliseconds{raw.pttl(helper_key("semaphore:a", "state"))}, 2h);
    EXPECT_GT(milliseconds{raw.pttl(helper_key("lock:b", "state"))}, 2h);
}

TEST_F(LockState, FindsAndForceReleasesCoreHolders) {
    tranca::connection connection{{.port = server.port()}};
    auto permit = tranca::atomic_semaphore{connection, "}{", 5}.acquire();
    auto held = tranca::px_lock{connection, "a"}.acquire();
    const auto found = find_locks(redis);
    ASSERT_THAT(names_of(found), ElementsAre("atomic-semaphore:}{", "lock:a"));
    EXPECT_EQ(found[0].type, lock_state::kind::atomic_semaphore);
    EXPECT_EQ(found[0].limit, 5);
    const auto user = user_with(server, {"~lock:*", "~semaphore:*", "+@all"});
    EXPECT_THAT(names_of(find_locks(client{user.url()})), ElementsAre("lock:a"));
    for (const auto& state : found) {
        EXPECT_THAT(state.label(), ::testing::EndsWith(":" + std::to_string(::getpid())));
        EXPECT_GT(state.remaining().value_or(0ms), 0ms);
        EXPECT_TRUE(force_release(redis, state, state.holders.at(0)));
        EXPECT_FALSE(force_release(redis, state, state.holders.at(0)));
    }
    EXPECT_FALSE(permit.extend());
    EXPECT_FALSE(held.extend());
}

TEST_F(LockState, OmitsExpiredPermitsOfAnAtomicSemaphore) {
    tranca::connection connection{{.port = server.port()}};
    const auto live = tranca::atomic_semaphore{connection, "a", 2, {.ttl = 1h, .prefix = "shop:"}}.acquire();
    tranca::atomic_semaphore{connection, "a", 2, {.ttl = 500ms, .prefix = "shop:"}}.acquire().abandon();
    EXPECT_TRUE(eventually(20s, [&] { return inspect(redis, "shop:a").holders.size() == 1; }));
}

TEST_F(LockState, BookSemaphoreIsListedOnceAndCannotBeForceReleased) {
    tranca::connection connection{{.port = server.port()}};
    auto permit = tranca::fair_semaphore{connection, "lock:a", 5}.acquire();
    EXPECT_THAT(names_of(find_locks(redis)), ElementsAre("lock:a"));
    for (const auto* const name : {"lock:a", "lock:a:owner"}) {
        const auto state = inspect(redis, name);
        EXPECT_FALSE(state.never_expires());
        EXPECT_TRUE(
            fails_with(errc::wrong_type, name, [&] { return force_release(redis, state, state.holders.at(0)); }));
    }
    EXPECT_FALSE(mutex(redis, "a:counter").force_release());
    EXPECT_TRUE(permit.extend());
}

using FindLocks = redis_fixture;

TEST_F(FindLocks, FindsSemaphoresByDefaultAndSkipsASortedSetWithoutHelperKeys) {
    const client redis{server.url()};
    const std::array guards{mutex{redis, "a"}.acquire(), semaphore{redis, "b", 2}.acquire()};
    raw.checked_command({"ZADD", "lock:}{", "1", "member"});
    EXPECT_EQ(find_locks(redis).size(), guards.size());
}

}  // namespace
}  // namespace tranca::testing
