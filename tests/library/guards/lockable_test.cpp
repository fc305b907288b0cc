// lockable. The merge gate also runs these tests under ThreadSanitizer.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<lockable> && !std::is_move_constructible_v<lockable>);

class Lockable : public library_fixture {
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
    lockable fifo{fifo_lock{redis, "f"}}, writer{read_write_lock{redis, "g"}.write()};
    const std::scoped_lock held{naive, timeout, fenced, multi, fifo, writer};
    EXPECT_EQ(raw.keys("lock:?").size(), 7U);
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

TEST_F(Lockable, ServesItsThreadsInOrderAlthoughTheHolderLocksAgainAtOnce) {
    std::string order;
    std::unique_lock held{thing};
    std::vector<joining_thread> waiters;
    for (const char name : {'a', 'b', 'c'}) {
        waiters.emplace_back([&, name] {
            const std::lock_guard turn{thing};
            order += name;
        });
        std::this_thread::sleep_for(100ms);
    }
    held.unlock();
    held.lock();
    EXPECT_EQ(order, "abc");
    held.unlock();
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

// Otherwise, the next thread's attempt could overtake the release and find the lock busy.
TEST_F(Lockable, KeepsOtherThreadsFromRedisUntilItsReleaseIsAnswered) {
    thing.lock();
    proxy.hold("EVAL");
    const auto unlocker = in_background([&] { thing.unlock(); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_FALSE(thing.try_lock());
    EXPECT_EQ(proxy.commands("SET"), 1U);
    proxy.forward_held();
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

TEST_F(Lockable, MayBeUnlockedByAWorkerWhileItsLockerWaitsAgain) {
    std::unique_lock first{thing};
    const auto worker = call_after(100ms, [&] { first.unlock(); });
    const std::lock_guard second{thing};
    EXPECT_NO_THROW(thing.require());
}

TEST_F(Lockable, StartsAfreshInAForkedChild) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    std::unique_lock held{thing};
    child_process child{[&] {
        EXPECT_THROW(thing.require(), lease_lost);
        EXPECT_FALSE(thing.try_lock());
        redis.command("SET", "tried", 1);
        EXPECT_TRUE(thing.try_lock_for(generous_timeout));
    }};
    ASSERT_TRUE(eventually(generous_timeout, [&] { return raw.exists("tried") == 1; }));
    held.unlock();
    EXPECT_EQ(child.wait(1min), exited(0));
}

class StaticLockable : public Lockable {
protected:
    /// Runs `before` in a child, which then destroys the adapter by calling exit(), and lives on for `lingering`.
    template <class Before>
    [[nodiscard]] child_process exit_after(Before before, milliseconds lingering = 0ms) {
        return child_process{[&] {
            static const auto duration = lingering;
            std::atexit([] {
                std::this_thread::sleep_for(duration);
                ::_exit(0);  // Spares the static objects that belong to the parent.
            });
            const auto create = [this] {
                static lockable adapter{px_lock{redis, "thing", {3s}}};
                return &adapter;
            };
            before(*in_background(create).get());  // A worker may be the first to need it.
            std::this_thread::sleep_for(200ms);
            std::exit(1);
        }};
    }

    void expect_a_lease_that_expires_during_exit(void (*before)(lockable&)) {
        auto child = exit_after(before, 1h);
        const auto is_locked = [&] { return raw.exists("lock:thing") == 1; };
        ASSERT_TRUE(eventually(generous_timeout, is_locked));
        EXPECT_TRUE(throughout(2s, is_locked));
        EXPECT_TRUE(eventually(generous_timeout, std::not_fn(is_locked)));
        EXPECT_TRUE(child.running());
    }

    static void work_in_background(lockable& adapter) {
        std::thread{[&adapter] {
            const std::lock_guard held{adapter};
            std::this_thread::sleep_for(1s);
            adapter.require();
            std::this_thread::sleep_for(1h);
        }}.detach();
    }
};

TEST_F(StaticLockable, IsReleasedByItsExitingHolderAlthoughAThreadWaits) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const auto lock_with_a_waiter = [](lockable& adapter) {
        adapter.lock();
        work_in_background(adapter);
    };
    EXPECT_EQ(exit_after(lock_with_a_waiter, 100ms).wait(generous_timeout), exited(0));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(StaticLockable, LetsTheProcessEndWhileThreadsWaitForAnotherOne) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const auto elsewhere = rival.acquire();
    const auto start_waiters = [](lockable& adapter) {
        work_in_background(adapter);
        work_in_background(adapter);
    };
    EXPECT_EQ(exit_after(start_waiters, 100ms).wait(generous_timeout), exited(0));
}

TEST_F(StaticLockable, LeavesTheLeaseOfAWorkingThreadToExpire) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    expect_a_lease_that_expires_during_exit(work_in_background);
}

TEST_F(StaticLockable, CanBeLockedDuringExitButIsNotRenewed) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const auto work_later = [](lockable& adapter) {
        std::thread{[&adapter] {
            std::this_thread::sleep_for(1s);
            work_in_background(adapter);
        }}.detach();
    };
    expect_a_lease_that_expires_during_exit(work_later);
}

using LockableOnTheHeap = library_fixture;

TEST_F(LockableOnTheHeap, FreesItsConnection) {
    auto mutex = std::make_unique<lockable>(px_lock{connection{proxy.url()}, "thing"});
    mutex->lock();
    mutex->unlock();
    mutex.reset();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.connections_open() == 0; }));
}

// exit() may destroy it through a static pointer while a worker is in its critical section.
TEST_F(LockableOnTheHeap, LeavesTheLeaseOfAnotherThreadToExpire) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const auto is_locked = [&] { return redis.command("EXISTS", lock_key).integer() == 1; };
    child_process child{[&] {
        auto mutex = std::make_unique<lockable>(px_lock{redis, "thing", {1s}});
        run_on_threads(1, [&] { mutex->lock(); });
        mutex.reset();  // Leaks a socket and a thread on purpose, which is why this runs in a child.
        EXPECT_TRUE(is_locked());
        EXPECT_TRUE(eventually(generous_timeout, std::not_fn(is_locked)));
    }};
    EXPECT_EQ(child.wait(1min), exited(0));
}

using LockableGap = library_fixture;

TEST_F(LockableGap, IsATenthOfTheHoldUpToTenMilliseconds) {
    lockable adapter{px_lock{redis, "thing"}};
    for (const auto& [hold, gap] : {std::pair{50ms, 5ms}, {5'000ms, 10ms}}) {
        adapter.lock();
        auto next_turn = in_background([&] {
            const std::lock_guard held{adapter};
            return steady::now();
        });
        std::this_thread::sleep_for(hold);
        const auto end = steady::now();
        adapter.unlock();
        const auto free_for = next_turn.get() - end;
        EXPECT_GE(free_for, gap);
        EXPECT_LT(free_for, 300ms);
    }
}

TEST_F(LockableGap, DoesNotSlowDownShortHolds) {
    lockable adapter{px_lock{redis, "thing"}};
    const auto hold_often = [&] {
        for (int i = 0; i < 25; ++i) {
            const std::lock_guard held{adapter};
            std::this_thread::sleep_for(1ms);
        }
    };
    EXPECT_TRUE(takes_between(100ms, 800ms, [&] { run_on_threads(4, hold_often); })) << "gaps of 10 ms take a second";
}

}  // namespace
}  // namespace tranca::testing
