// Tests that a multi_mutex acquires all of its names or none, issues a fencing token for each, and cleans up if one is
// lost.
#include <tranca/detail/protocol/fence.hpp>

#include "managed/features/multi_mutex_fixture.hpp"

namespace tranca::testing {
namespace {

using MultiMutex = multi_fixture;

TEST_F(MultiMutex, TakesAllNamesOrNone) {
    for (const std::string busy : {"a", "b"}) {
        const auto held = others({busy}).acquire();
        EXPECT_TRUE(lock_on_a_and_b().try_acquire().empty());
        EXPECT_TRUE(lock_on_a_and_b().try_acquire_for(20ms).empty());
        EXPECT_THAT(locked_keys(), ElementsAre("lock:" + busy));
    }
    const auto held = lock_on_a_and_b().acquire();
    for (const names& some : {names{"a"}, {"b"}, {"b", "c"}, {"c", "a"}})
        EXPECT_TRUE(others(some).try_acquire().empty());
    EXPECT_TRUE(others({"c", "d"}).try_acquire());
}

TEST_F(MultiMutex, EachNameIsVisibleAsAMutex) {
    const auto held = lock_on_a_and_b().acquire();
    for (const std::string name : {"a", "b"}) {
        const auto seen = mutex{other_client, name}.inspect();
        EXPECT_TRUE(seen.held());
        EXPECT_EQ(seen.label(), "me");
        EXPECT_GT(seen.remaining(), 5s);
    }
    EXPECT_EQ(find_locks(redis).size(), 2u);
}

TEST_F(MultiMutex, InspectSortsHoldersByExpiry) {
    const auto lasting = lock_on(other_client, {"a"}, {.ttl = 1h}).acquire();
    const auto brief = others({"b"}).acquire();
    const auto holders = lock_on_a_and_b().inspect().holders;
    ASSERT_EQ(holders.size(), 2U);
    EXPECT_EQ(holders.front().key, "lock:b");
}

TEST_F(MultiMutex, ReleaseAfterOfALostLeaseFreesTheOtherNames) {
    auto held = lock_on_a_and_b().acquire();
    raw.del("lock:a");
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(held.release_after(1h), release_result::expired);
    EXPECT_THAT(locked_keys(), IsEmpty());
}

TEST_F(MultiMutex, IssuesAnIncreasingFencingTokenForEachName) {
    std::map<std::string, std::uint64_t> last;
    const auto expect_next = [&](const names& some) {
        const auto held = others(some).acquire();
        EXPECT_EQ(held.fence().has_value(), some.size() == 1);
        EXPECT_FALSE(held.fence("another name"));
        for (const auto& name : some) {
            const auto next = held.fence(name).value_or(0);
            EXPECT_GT(next, std::exchange(last[name], next)) << name << " of " << ::testing::PrintToString(some);
        }
    };
    for (int i = 0; i < 5; ++i)
        for (const names& some : {names{"a", "b"}, {"a"}, {"b", "c"}, {"c", "a"}, {"b"}})
            expect_next(some);
    // Puts the last fencing token of one name an hour ahead, as after a failover to a server with a slow clock.
    const auto id = fence_id(1h);
    raw.checked_command({"XADD", helper_key("lock:b", "fences"), id, "f", "1"});
    last["b"] = fence_of(id);
    expect_next({"a", "b"});
    expect_next({"a"});
}

TEST_F(MultiMutex, IgnoresDuplicateNames) {
    for (const names& some : {names{"a", "a", "b", "a"}, {"a", "a"}}) {
        auto held = multi_mutex{redis, some}.acquire();
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_THAT(locked_keys(), IsEmpty());
    }
}

TEST_F(MultiMutex, AcceptsUpToAHundredNames) {
    names all;
    for (int i = 0; i < 100; ++i)
        all.push_back("n" + std::to_string(i));
    all.push_back("n0");
    auto held = multi_mutex{redis, all}.acquire();
    EXPECT_EQ(locked_keys().size(), 100u);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_THAT(locked_keys(), IsEmpty());
    all.push_back("n100");
    for (const names& bad : {all, {}, {"a", ""}, {"a", "b{"}}) {
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { multi_mutex{redis, bad}; })) << bad.size();
    }
}

// However one name is lost, the release must free the others and leave the lost key's new value untouched.
TEST_F(MultiMutex, IsLostWithAnyOfItsNamesAndFreesTheOthers) {
    struct loss {
        const char* how;
        std::function<void(const std::string& name)> take;
        release_result release;
        std::int64_t exists;
    };
    const std::vector<loss> losses{
        {"expired", [&](const auto& name) { raw.del("lock:" + name); }, release_result::expired, 0},
        {"released by force",
         [&](const auto& name) {
             mutex{other_client, name}.force_release();
         },
         release_result::expired, 0},
        {"taken", [&](const auto& name) { raw.set("lock:" + name, "foreign", 60s); }, release_result::taken, 1},
        {"of another type", [&](const auto& name) { make_wrong_type(server, "lock:" + name); }, release_result::taken,
         1},
    };
    for (const auto& [how, take, result, exists] : losses)
        for (const std::string gone : {"a", "b"}) {
            SCOPED_TRACE(gone + " was " + how);
            auto held = lock_on_a_and_b({.ttl = 30s}).acquire();
            const auto lost = held.lost();
            take(gone);
            EXPECT_FALSE(held.extend());
            EXPECT_FALSE(held);
            EXPECT_TRUE(lost.stop_requested());
            EXPECT_EQ(held.release(), result);
            EXPECT_EQ(raw.exists("lock:" + gone), exists);
            EXPECT_EQ(locked_keys().size(), static_cast<std::size_t>(exists)) << "the other one was left behind";
            raw.flush();
        }
}

TEST_F(MultiMutex, RenewsAllNamesUntilOneIsLost) {
    const auto held = lock_on_a_and_b({.ttl = 30s, .renew_every = 50ms}).acquire();
    const auto lost = held.lost();
    for (const std::string key : {"lock:a", "lock:b"}) {
        raw.checked_command({"PEXPIRE", key, "15000"});
        EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.pttl(key) > 20'000; })) << key;
    }
    raw.del("lock:b");
    EXPECT_TRUE(eventually(generous_timeout, [&] { return lost.stop_requested(); }));
    EXPECT_EQ(raw.exists("lock:b"), 0);
}

TEST_F(MultiMutex, LeavesAForeignValueOfAnotherTypeAlone) {
    for (const auto& key : {"lock:b"s, helper_key("lock:b", "fences")}) {
        make_wrong_type(server, key);
        EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return lock_on_a_and_b().try_acquire_for(generous_timeout); }))
            << key;
        EXPECT_EQ(raw.exists("lock:a"), 0);
        EXPECT_EQ(raw.checked_command({"LLEN", key}).integer, 1);
        raw.del(key);
    }
}

TEST_F(MultiMutex, FencingTokensIncreaseAfterManyGrantsAndAFlush) {
    const auto lock = lock_on_a_and_b();
    std::optional<std::uint64_t> last;
    for (int i = 0; i < 1'000; ++i)
        last = lock.acquire().fence("b");
    run_slowly(server, {"FLUSHALL"});
    EXPECT_GT(lock.acquire().fence("b"), last);
}

TEST_F(MultiMutex, KeepsOnlyEarlierNamesWhileItWaits) {
    auto blocker = others({"b"}).acquire();
    auto waiter = std::async(std::launch::async, [&] { return multi_mutex{redis, {"c", "b", "a"}}.acquire(); });
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        return subscribed_waiters(raw) == 1 && locked_keys() == names{"lock:a", "lock:b"};
    }));
    blocker.release();
    const auto held = waiter.get();
    EXPECT_THAT(locked_keys(), ElementsAre("lock:a", "lock:b", "lock:c"));
}

// The multi_mutex keeps "a" and waits for "b". The holder of "b" waits for "a".
TEST_F(MultiMutex, DoesNotDeadlockWithAHolderOfSingleLocks) {
    auto second = others({"b"}).acquire();
    auto waiter = std::async(std::launch::async, [&] { return lock_on_a_and_b().try_acquire_for(60s); });
    EXPECT_TRUE(wait_until_subscribed(1));
    EXPECT_TRUE(others({"a"}).try_acquire_for(generous_timeout));
    second.release();
    EXPECT_FALSE(waiter.get().empty());
}

TEST_F(MultiMutex, RestartsIfAHeldNameIsLostDuringTheWait) {
    auto blocker = others({"b"}).acquire();
    auto waiter = std::async(std::launch::async, [&] { return lock_on_a_and_b().try_acquire_for(60s); });
    EXPECT_TRUE(wait_until_subscribed(1));
    raw.set("lock:a", "foreign", 60s);
    blocker.release();
    EXPECT_EQ(waiter.wait_for(200ms), std::future_status::timeout);
    raw.del("lock:a");
    auto held = waiter.get();
    EXPECT_TRUE(held.extend());
}

TEST_F(MultiMutex, EveryKeyLastsAtLeastUntilSafeUntil) {
    auto blocker = others({"b"}).acquire();
    auto waiter =
        std::async(std::launch::async, [&] { return lock_on_a_and_b({.ttl = 60s, .margin = 0ms}).acquire(); });
    EXPECT_TRUE(wait_until_subscribed(1));
    blocker.release();
    const auto held = waiter.get();
    for (const std::string key : {"lock:a", "lock:b"}) {
        const milliseconds time_left{raw.pttl(key)};
        EXPECT_GE(clock::now() + time_left, held.safe_until()) << key;
    }
}

TEST_F(MultiMutex, TryAcquireThrowsForAKeyOfAnotherType) {
    make_wrong_type(server, "lock:b");
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return lock_on_a_and_b().try_acquire(); }));
    EXPECT_EQ(raw.exists("lock:a"), 0);
}

// Without renewal, the first name would expire during every wait longer than the TTL, and the waiter would starve.
TEST_F(MultiMutex, RenewsHeldNamesWhileWaitingEvenIfRenewalIsDisabled) {
    const auto taken = others({"b"}).acquire();
    monitor_reader monitor{server};
    const std::jthread waiter{[&](const std::stop_token& stop) {
        EXPECT_TRUE(lock_on_a_and_b({.ttl = 900ms, .renew_every = 0ms}).try_acquire_for(60s, stop).empty());
    }};
    const auto is_renewal = [](const monitored_command& command) {
        return command.name() == "PEXPIRE" && command.arguments[1] == "lock:a";
    };
    EXPECT_TRUE(eventually(generous_timeout, [&] { return std::ranges::any_of(monitor.take(), is_renewal); }));
}

using MultiMutexFence = redis_fixture;

TEST_F(MultiMutexFence, ExceedsThatOfAHolderDuringItsWait) {
    const client redis{server.url()};
    const mutex first{redis, "a"};
    auto second = mutex{redis, "b"}.acquire();
    auto waiter = std::async(std::launch::async, [&] { return multi_mutex{redis, {"a", "b"}}.acquire(); });
    EXPECT_TRUE(wait_until_queued(1));
    const auto kept = raw.get("lock:a").value_or("");
    first.force_release();
    const auto between = first.acquire().fence();
    raw.set("lock:a", kept, 10s);  // Simulates a delayed duplicate of the waiter's request.
    second.release();
    EXPECT_GT(waiter.get().fence("a"), between);
}

}  // namespace
}  // namespace tranca::testing
