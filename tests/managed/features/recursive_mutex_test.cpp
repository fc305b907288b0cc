// Tests the reentrancy of recursive_mutex. The contract tests cover its other behavior.
#include <latch>

#include "support/process.hpp"

namespace tranca::testing {
namespace {

template <class Lock>
concept works_asynchronously = requires(const Lock& lock) {
    async::acquire(lock, 1s, async::executor{}, async::completion{});
    async::acquire(lock, 1s, async::executor{});
};
static_assert(works_asynchronously<mutex> && !works_asynchronously<recursive_mutex>);

class RecursiveMutex : public redis_fixture {
protected:
    [[nodiscard]] bool is_held() { return raw.exists("lock:thing"); }
    [[nodiscard]] bool is_free_for_another_thread() {
        return std::async(std::launch::async, [&] { return !lock.try_acquire().empty(); }).get();
    }

    client redis{server.url()};
    const recursive_mutex lock{redis, "thing"};
};

TEST_F(RecursiveMutex, ReentersWithoutARequestEvenThroughAnotherObject) {
    const auto outer = lock.acquire();
    const auto freeze = frozen(server);
    const auto inner = recursive_mutex{redis, "thing", {.label = "other"}}.try_acquire();
    EXPECT_TRUE(inner);
    EXPECT_EQ(inner.fence(), outer.fence());
    EXPECT_EQ(inner.lost(), outer.lost());
}

TEST_F(RecursiveMutex, LastGuardReleasesInAnyOrder) {
    std::array order{0U, 1U, 2U};
    do {
        std::array guards{lock.acquire(), lock.acquire(), lock.acquire()};
        for (const auto index : order) {
            EXPECT_TRUE(guards[index]);
            EXPECT_FALSE(is_free_for_another_thread());
            EXPECT_EQ(guards[index].release(), release_result::released);
            EXPECT_EQ(guards[index].release(), release_result::not_held);
            EXPECT_FALSE(guards[index] || guards[index].extend());
        }
        EXPECT_FALSE(is_held());
    } while (std::ranges::next_permutation(order).found);
}

TEST_F(RecursiveMutex, ConcurrentReleasesOfOneGuardCountOnce) {
    const auto outer = lock.acquire();
    for (int round = 0; round < 200; ++round) {
        auto inner = lock.acquire();
        std::latch both_are_ready{2};
        const auto release = [&] {
            both_are_ready.arrive_and_wait();
            return inner.release();
        };
        auto other_result = std::async(std::launch::async, release);
        const std::array results{release(), other_result.get()};
        ASSERT_THAT(results, ::testing::UnorderedElementsAre(release_result::released, release_result::not_held));
    }
    EXPECT_TRUE(outer && is_held());
}

TEST_F(RecursiveMutex, OnlyTheLastGuardEndsTheLease) {
    auto last = lock.acquire();
    lock.acquire().abandon();
    lock.acquire().release_after(1h);
    lock.acquire().release_in_background();
    static_cast<void>(async::guard{lock.acquire()});
    EXPECT_TRUE(last.extend());
    EXPECT_LE(raw.pttl("lock:thing"), 10'000);
    EXPECT_EQ(last.release_after(1h), release_result::released);
    EXPECT_GT(raw.pttl("lock:thing"), 60'000);
    EXPECT_TRUE(lock.try_acquire().empty());
}

TEST_F(RecursiveMutex, ReenteringALostLeaseThrowsUntilAllGuardsAreReleased) {
    auto outer = lock.acquire();
    auto inner = lock.acquire();
    raw.del("lock:thing");
    EXPECT_FALSE(inner.extend());
    EXPECT_TRUE(!outer && outer.lost().stop_requested());
    EXPECT_THROW(static_cast<void>(lock.acquire()), lease_lost);
    EXPECT_EQ(outer.release(), release_result::expired);
    EXPECT_THROW(static_cast<void>(lock.try_acquire()), lease_lost);
    inner.release();
    EXPECT_FALSE(lock.try_acquire().empty());
}

// The operating system reuses the IDs of threads that have exited.
TEST_F(RecursiveMutex, DoesNotMistakeANewThreadForTheOwner) {
    guard held;
    std::thread{[&] { held = lock.acquire(); }}.join();
    for (int i = 0; i < 5; ++i)
        EXPECT_FALSE(is_free_for_another_thread());
    EXPECT_TRUE(lock.try_acquire().empty());
}

TEST_F(RecursiveMutex, OwnershipFollowsALocalHandOver) {
    std::atomic<int> inside = 0;
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i)
        threads.emplace_back([&] {
            for (int cycle = 0; cycle < 50; ++cycle) {
                const auto outer = lock.acquire();
                EXPECT_EQ(++inside, 1);
                auto inner = lock.try_acquire();
                EXPECT_TRUE(inner.extend());
                --inside;
            }
        });
}

TEST_F(RecursiveMutex, ChildAfterForkOwnsNothing) {
    const auto held = lock.acquire();
    // The child runs on a copy of the thread that owns the lock.
    child_process child{[&] { EXPECT_TRUE(lock.try_acquire().empty()); }};
    EXPECT_EQ(child.wait(30s), exited(0));
}

TEST_F(RecursiveMutex, WorksWithLockable) {
    lockable adapter{lock};
    {
        const std::scoped_lock outer{adapter};
        { const std::scoped_lock inner{adapter}; }
        adapter.require();
        EXPECT_TRUE(is_held());
    }
    EXPECT_FALSE(is_held());
}

TEST_F(RecursiveMutex, RejectsAsynchronousUseAndHandOff) {
    const acquirable& base = lock;
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { async::acquire(base, 1s, {}, async::completion{}); }));
    auto held = lock.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return held.hand_off(1s); }));
    EXPECT_TRUE(held);
}

}  // namespace
}  // namespace tranca::testing
