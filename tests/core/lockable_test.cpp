// lockable. The merge gate also runs these tests under ThreadSanitizer.
#include "core/core_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<lockable> && !std::is_move_constructible_v<lockable>);

class Lockable : public core_fixture {
protected:
    /// Increments a counter in Redis under both adapters, without any other protection.
    void count_under(lockable& first, lockable& second) {
        for (int round = 0; round < rounds; ++round) {
            const std::scoped_lock held{first, second};
            redis.command("SET", "count", redis.command("INCRBY", "count", 0).integer() + 1);
        }
    }

    static constexpr int rounds = 15;
    const px_lock rival{redis, "thing"};
    lockable thing{px_lock{proxied, "thing", {3s}}};
};

TEST_F(Lockable, RenewsTheLockUntilTheEndOfTheScope) {
    {
        const std::lock_guard held{thing};
        std::this_thread::sleep_for(10s);
        EXPECT_NO_THROW(thing.require());
        EXPECT_TRUE(rival.try_acquire().empty());
    }
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(Lockable, AdaptsEveryLock) {
    lockable naive{naive_lock{redis, "a"}}, timeout{timeout_lock{redis, "b"}}, fenced{fenced_lock{redis, "c"}};
    lockable multi{multi_lock{redis, {"d", "e"}}};
    const std::scoped_lock held{naive, timeout, fenced, multi};
    EXPECT_EQ(raw.keys("lock:?").size(), 5U);
}

TEST_F(Lockable, DoesNotDeadlockInOppositeOrdersAmongThreads) {
    lockable a{px_lock{redis, "a"}}, b{px_lock{redis, "b"}}, own_a{px_lock{redis, "a"}}, own_b{px_lock{redis, "b"}};
    {
        const joining_thread forward{[&] { count_under(a, b); }}, backward{[&] { count_under(b, a); }};
        count_under(own_b, own_a);
    }
    EXPECT_EQ(raw.get("count"), std::to_string(3 * rounds));
}

TEST_F(Lockable, DoesNotDeadlockInOppositeOrdersAmongProcesses) {
    lockable a{px_lock{redis, "a"}}, b{px_lock{redis, "b"}};
    redis.connect();
    const auto after_the_start = [&](lockable& first, lockable& second) {
        redis.command("INCR", "ready");
        EXPECT_TRUE(eventually(generous_timeout, [&] { return redis.command("GET", "ready").text() == "2"; }));
        count_under(first, second);
    };
    child_process child{[&] { after_the_start(b, a); }};
    after_the_start(a, b);
    EXPECT_EQ(child.wait(1min), exited(0));
    EXPECT_EQ(raw.get("count"), std::to_string(2 * rounds));
}

TEST_F(Lockable, WaitsUntilItsDeadlineForAnotherClientOrThread) {
    const auto expect_busy = [&] {
        EXPECT_FALSE(thing.try_lock());
        EXPECT_FALSE(thing.try_lock_for(std::chrono::hours::min()));
        EXPECT_TRUE(takes_between(200ms, 1s, [&] { EXPECT_FALSE(thing.try_lock_for(200ms)); }));
        EXPECT_TRUE(takes_between(
            199ms, 1s, [&] { EXPECT_FALSE(thing.try_lock_until(std::chrono::system_clock::now() + 200ms)); }));
    };
    auto elsewhere = rival.acquire();
    expect_busy();
    const auto releaser = call_after(100ms, [&] { elsewhere.release(); });
    const std::unique_lock held{thing, std::chrono::hours::max()};
    EXPECT_TRUE(held.owns_lock());
    run_on_threads(1, expect_busy);
}

// Otherwise, the first thread's unlock() would release the lease of the second.
TEST_F(Lockable, StaysBusyForOtherThreadsAfterItsLeaseIsLost) {
    std::unique_lock held{thing};
    raw.del("lock:thing");
    EXPECT_TRUE(eventually(2s, [&] { return thrown_by([&] { thing.require(); }).has_value(); }));
    EXPECT_TRUE(fails_with(errc::lease_lost, "lock:thing", [&] { thing.require(); }));
    run_on_threads(1, [&] { EXPECT_FALSE(thing.try_lock()); });
    const auto successor = rival.acquire();
    held.unlock();
    EXPECT_EQ(raw.get("lock:thing"), successor.owner_token());
}

TEST_F(Lockable, RequiresThatTheCallingThreadHoldsTheLock) {
    EXPECT_THROW(thing.require(), lease_lost);
    const std::lock_guard held{thing};
    run_on_threads(1, [&] { EXPECT_THROW(thing.require(), lease_lost); });
}

TEST_F(Lockable, IsUsableAfterAFailure) {
    proxy.refuse_connections();
    EXPECT_TRUE(fails_with(errc::connect_failed, "lock:thing", [&] { thing.lock(); }));
    proxy.accept_connections();
    EXPECT_TRUE(std::unique_lock(thing, std::try_to_lock).owns_lock());
}

TEST_F(Lockable, RejectsAConnectionThatCannotRenewBeforeSendingAnything) {
    const auto context = plain_context(proxy.where());
    connection borrowed{context_adapter{*context}};
    EXPECT_TRUE(fails_with(errc::invalid_argument, "thread-safe", [&] { lockable{px_lock{borrowed, "thing"}}; }));
    EXPECT_THAT(proxy.commands(), IsEmpty());
}

}  // namespace
}  // namespace tranca::testing
