// The flaw of each rung of the ladder, and that the next rung does not have it. verify/interleave searches for
// the same flaws in every order of the clients' commands.
#include "features/ladder_fixture.hpp"

namespace tranca::testing {
namespace {

using ladder::clock_semaphore;
using ladder::fair_semaphore;
using ladder::guarded_semaphore;
using ladder::naive_lock;
using ladder::px_lock;
using ladder::timeout_lock;

class Flaw : public ladder_fixture {
protected:
    /// Starts an attempt through the proxy. Returns when the proxy holds one of its commands, or when it is over.
    template <class Lock>
    [[nodiscard]] std::future<guard> begin_attempt(const Lock& lock) {
        auto attempt = std::async(std::launch::async, [lock] { return lock.try_acquire(); });
        EXPECT_TRUE(eventually(generous_timeout, [&] {
            return attempt.wait_for(0s) == std::future_status::ready || proxy.wait_until_held(1ms);
        }));
        return attempt;
    }

    tcp_proxy proxy{server.tcp()};
    client slow{proxy.url() + "?command_timeout=60s"};
};

TEST_F(Flaw, NaiveLockStaysHeldAfterACrash) {
    const auto is_free_after_a_crash = [&](const acquirable& lock) {
        lock.acquire().abandon();
        let_expire();
        return !lock.try_acquire().empty();
    };
    EXPECT_FALSE(is_free_after_a_crash(naive_lock{redis, "first"}));
    EXPECT_TRUE(is_free_after_a_crash(timeout_lock{redis, "second"}));
}

// The lock has no ttl, so only that release can free it.
TEST_F(Flaw, NaiveWaiterReleasesAnAttemptWhoseReplyIsLost) {
    const client impatient{proxy.url() + "?command_timeout=500ms"};
    proxy.hold_reply("SETNX");
    auto held = naive_lock{impatient, "thing"}.try_acquire_for(generous_timeout);
    EXPECT_GE(proxy.commands("SETNX"), 2U);
    EXPECT_EQ(held.release(), release_result::released);
}

// The release of a lock without a ttl could be repeated for ever, and would keep the client's thread and connections.
TEST(NaiveLock, IsNotReleasedAfterItsClientWhileTheServerIsFrozen) {
    redis_server server;
    const auto descriptors = open_descriptors(), threads = thread_count();
    {
        const client redis{server.url() + short_timeouts};
        auto held = naive_lock{redis, "held"}.acquire();
        server.freeze();
        held.release();
    }
    EXPECT_TRUE(
        eventually(generous_timeout, [&] { return open_descriptors() <= descriptors && thread_count() <= threads; }));
}

// The first client sends its PEXPIRE late. By then the lock has another owner, whose lease it shortens.
TEST_F(Flaw, TimeoutLockSetsItsTtlInASecondCommand) {
    const auto holders = [&]<class Lock>(const Lock& late, const Lock& next) {
        proxy.hold("PEXPIRE");
        auto attempt = begin_attempt(late);
        raw.del("lock:thing");  // a waiter had given it a ttl, which is over
        const auto second = next.try_acquire();
        proxy.let_go();
        attempt.wait();
        let_expire(1s);
        const auto third = next.try_acquire();
        return int{!!second} + int{!!third};
    };
    const ladder::lock_options brief{.ttl = 1s}, lasting{.ttl = 60s};
    EXPECT_EQ(holders(timeout_lock{slow, "thing", brief}, timeout_lock{redis, "thing", lasting}), 2);
    raw.flush();
    EXPECT_EQ(holders(px_lock{slow, "thing", brief}, px_lock{redis, "thing", lasting}), 1);
}

TEST_F(Flaw, PxLockHasNoFence) {
    const auto fences = [&](const acquirable& lock) {
        const auto late = lock.acquire().fence();  // released, or expired while its holder was paused
        return std::pair{late, lock.acquire().fence()};
    };
    EXPECT_EQ(fences(px_lock{redis, "thing"}).second, std::nullopt);
    const auto [late, next] = fences(mutex{redis, "thing"});
    EXPECT_GT(next, late);
}

TEST_F(Flaw, ClockSemaphoreGivesAHeldPermitToASlowClock) {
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
    EXPECT_EQ(holders(fair, 11s), 2) << "a clock that is fast by the ttl still expires others";
}

class Entering : public Flaw {
protected:
    /// A client is held by the proxy between its number and its rank, and another one comes. How many get the only
    /// permit?
    template <class Semaphore, class Options>
    [[nodiscard]] int holders(const Options& options, bool entrance_expires = false) {
        raw.flush();
        const Semaphore late{slow, "thing", 1, options};
        { const auto scripts_and_rights_are_known = late.acquire(); }
        proxy.hold(nth(2, "MULTI"));
        auto attempt = begin_attempt(late);
        if (entrance_expires) raw.del("lock:thing");
        const auto second = Semaphore{redis, "thing", 1, options}.try_acquire();
        proxy.let_go();
        const auto first = attempt.get();
        return int{!!first} + int{!!second};
    }

    const ladder::semaphore_options fair{.ttl = 60s};
    const ladder::guarded_semaphore_options guarded{.ttl = 60s, .helper_ttl = 60s};
};

TEST_F(Entering, AFairSemaphoreInTwoStepsLetsInOneTooMany) {
    EXPECT_EQ(holders<fair_semaphore>(fair), 2);
    EXPECT_EQ(holders<guarded_semaphore>(guarded), 1);
}

TEST_F(Entering, AGuardedSemaphoreForLongerThanItsHelperTtlLetsInOneTooMany) {
    EXPECT_EQ(holders<guarded_semaphore>(guarded, true), 2);
    EXPECT_EQ(holders<semaphore>(tranca::semaphore_options{}, true), 1);
}

}  // namespace
}  // namespace tranca::testing
