// The failure mode of each primitive, and that the next stage does not have it. verify/interleave searches for
// the same failures in every order of the clients' commands.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class FailureMode : public library_fixture {
protected:
    /// Starts an attempt through the proxy. Returns when the proxy holds one of its commands, or when it is over.
    template <class Lock>
    [[nodiscard]] auto begin_attempt(const Lock& lock) {
        auto attempt = in_background([lock] { return lock.try_acquire(); });
        EXPECT_TRUE(eventually(generous_timeout, [&] {
            return attempt.wait_for(0s) == std::future_status::ready || proxy.wait_until_held(1ms);
        }));
        return attempt;
    }
};

TEST_F(FailureMode, NaiveLockStaysHeldAfterACrash) {
    const auto is_free_after_a_crash = [&](const acquirable& lock) {
        lock.acquire().abandon();
        let_expire();
        return !lock.try_acquire().empty();
    };
    EXPECT_FALSE(is_free_after_a_crash(naive_lock{redis, "first"}));
    EXPECT_TRUE(is_free_after_a_crash(timeout_lock{redis, "second"}));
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

TEST_F(FailureMode, PxLockIsGrantedWhileAPausedHolderIsAboutToWrite) {
    const px_lock lock{redis, "thing"};
    const auto paused = lock.acquire();
    const bool decided_to_write = static_cast<bool>(paused);
    let_expire();  // The pause falls between that check and the write.
    const auto next = lock.try_acquire();
    EXPECT_TRUE(decided_to_write && next);
}

TEST_F(FailureMode, FencedLockGivesThatHolderASmallerTokenThanTheNext) {
    const fenced_lock lock{redis, "thing"};
    const auto paused = lock.acquire();
    let_expire(10s);
    const auto next = lock.try_acquire();
    EXPECT_TRUE(paused && next);
    EXPECT_LT(paused.fence().value(), next.fence().value());
}

// Each client has its first lock and waits for the other's. Once those expire, both commit through their second one.
TEST_F(FailureMode, TwoLocksInOppositeOrderLoseAnUpdate) {
    const fenced_lock a{redis, "a"}, b{redis, "b"};
    const auto first_of_one = a.acquire(), first_of_other = b.acquire();
    EXPECT_TRUE(b.try_acquire().empty() && a.try_acquire().empty());
    let_expire(10s);
    auto second_of_one = b.acquire(), second_of_other = a.acquire();
    const auto count = redis.command("INCRBY", "count", 0).integer();  // Both read before either writes.
    second_of_one.commit({{"SET", "count", count + 1}});
    second_of_other.commit({{"SET", "count", count + 1}});
    EXPECT_EQ(raw.get("count"), "1");

    const auto one = multi_lock{redis, {"a", "b"}}.acquire();
    EXPECT_TRUE(multi_lock(redis, {"b", "a"}).try_acquire().empty());
}

// One of the two single locks is held at any time, although each is released again and again.
TEST_F(FailureMode, MultiLockIsStarvedByOverlappingSingleLocks) {
    const multi_lock both{redis, {"a", "b"}};
    guard single;
    for (const auto* const name : {"a", "b", "a", "b"}) {
        single = px_lock{redis, name}.acquire();
        EXPECT_TRUE(both.try_acquire().empty());
    }
}

TEST_F(FailureMode, PxLockLetsItsLastHolderOvertakeAWaiter) {
    const auto overtakes = [&]<class Lock>(const Lock& greedy, const Lock& patient) {
        auto held = greedy.acquire();
        auto wait = in_background([&] { return patient.acquire(); });
        std::this_thread::sleep_for(500ms);
        proxy.hold(named("SET|EVAL"));
        EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
        held.release();
        const bool has_overtaken = !greedy.try_acquire().empty();
        proxy.forward_held();
        return has_overtaken;
    };
    EXPECT_TRUE(overtakes(px_lock{redis, "first"}, px_lock{proxied, "first"}));
    EXPECT_FALSE(overtakes(fifo_lock{redis, "second"}, fifo_lock{proxied, "second"}));
}

TEST_F(FailureMode, FifoLockIsStalledByAPausedWaiter) {
    const fifo_lock lock{redis, "thing"};
    auto held = lock.acquire();
    proxy.hold_reply("BLPOP");
    auto wait = in_background([&] { return fifo_lock{proxied, "thing"}.acquire(); });
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    held.release();
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_FALSE(lock.holder());
    EXPECT_TRUE(lock.try_acquire_for(2'500ms));
    proxy.forward_held();
    EXPECT_TRUE(wait.get());
}

TEST_F(FailureMode, ReaderThatAsksToWriteWaitsForItself) {
    const read_write_lock lock{redis, "thing"};
    const auto reading = lock.read().acquire();
    EXPECT_TRUE(lock.write().try_acquire_for(1s).empty());
}

// The first client has two of three masters. One of those forgets it, and forms a majority with the third.
TEST_F(FailureMode, RedlockIsGrantedTwiceAfterAnImmediateRestart) {
    redis_server forgetful, third;
    const std::vector urls{server.url(), forgetful.url(), third.url()};
    tcp_proxy partition{third.tcp()};
    partition.refuse_connections();
    const auto first = redlock{quorum{{urls[0], urls[1], partition.url()}}, "thing", {1min}}.acquire();
    const auto try_as_another = [&] { return redlock{quorum{urls}, "thing"}.try_acquire(); };
    forgetful.sigkill();
    EXPECT_TRUE(try_as_another().empty()) << "a master that stays down does no harm";
    forgetful.start_again();
    const auto second = try_as_another();
    EXPECT_TRUE(first && second);
}

TEST_F(FailureMode, ClockSemaphoreGivesAHeldPermitToASlowClock) {
    const auto holders = [&]<class Semaphore>(std::in_place_type_t<Semaphore>, std::chrono::milliseconds skew) {
        raw.flush();
        const auto first = Semaphore{redis, "thing", 1, {.now = clock_at(0ms)}}.acquire();
        const auto second = Semaphore{redis, "thing", 1, {.now = clock_at(skew)}}.try_acquire();
        return int{!!first} + int{!!second};
    };
    constexpr std::in_place_type_t<clock_semaphore> clocked;
    constexpr std::in_place_type_t<fair_semaphore> fair;
    EXPECT_EQ(holders(clocked, -10ms), 2);
    EXPECT_EQ(holders(fair, -10ms), 1);
    EXPECT_EQ(holders(fair, -1h), 1);
    EXPECT_EQ(holders(fair, 9s), 1);
    EXPECT_EQ(holders(fair, 11s), 2) << "a clock that is fast by the TTL still expires others";
}

class Overtaking : public FailureMode {
protected:
    /// Returns how many clients get the only permit if one of them is overtaken before its second transaction.
    [[nodiscard]] int holders(const auto& overtaken, const auto& other, bool helper_lock_expires = false) {
        raw.flush();
        proxy.hold(nth(2, "MULTI"));
        auto attempt = begin_attempt(overtaken);
        if (helper_lock_expires) raw.del("lock:thing");
        const auto second = other.try_acquire();
        proxy.forward_held();
        const auto first = attempt.get();
        return int{!!first} + int{!!second};
    }

    [[nodiscard]] static guarded_semaphore guarded(connection& through) {
        return {through, "thing", 1, {}, {.ttl = 60s, .wait = 10ms}};
    }
};

TEST_F(Overtaking, ExceedsTheLimitOfAFairSemaphore) {
    EXPECT_EQ(holders(fair_semaphore{proxied, "thing", 1}, fair_semaphore{redis, "thing", 1}), 2);
    EXPECT_EQ(holders(guarded(proxied), guarded(redis)), 1);
}

TEST_F(Overtaking, KeepsTheLimitOfAGuardedSemaphoreEvenIfItsLockExpires) {
    EXPECT_EQ(holders(guarded(proxied), guarded(redis), true), 1);
    EXPECT_THAT(raw.keys(), ElementsAre("thing:counter"));
}

// To the other clients, one that never receives the reply to its first write might as well have crashed.
TEST_F(FailureMode, GuardedSemaphoreIsBusyAfterACrashDuringAnAttempt) {
    const auto admits_another = [&](const auto& crashing, const auto& other, const char* first_write) {
        crashing.acquire().release();
        proxy.hold_reply(first_write);
        auto attempt = begin_attempt(crashing);
        const auto permit = other.try_acquire_for(100ms);
        proxy.forward_held();
        return !permit.empty();
    };
    EXPECT_FALSE(admits_another(guarded_semaphore{proxied, "thing", 5}, guarded_semaphore{redis, "thing", 5}, "SET"));
    EXPECT_TRUE(admits_another(atomic_semaphore{proxied, "thing", 5}, atomic_semaphore{redis, "thing", 5}, "EVAL"));
}

TEST_F(FailureMode, AtomicSemaphoreIsGrantedWhileAPausedHolderIsAboutToAct) {
    const atomic_semaphore permits{redis, "thing", 1};
    const auto paused = permits.acquire();
    const bool decided_to_act = static_cast<bool>(paused);
    let_expire();
    const auto next = permits.try_acquire();
    EXPECT_TRUE(decided_to_act && next);
}

}  // namespace
}  // namespace tranca::testing
