// Tests tranca::managed::lockable with std::scoped_lock and std::unique_lock.
#include <tranca/managed/testing.hpp>

#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<lockable>);
static_assert(noexcept(std::declval<lockable&>().unlock()));

class Lockable : public contract {
protected:
    /// Expects a locking call to have succeeded, and then unlocks.
    void expect_locked(bool locked) {
        EXPECT_TRUE(locked);
        lock.unlock();
    }

    lockable lock{make()};
};

TEST_P(Lockable, IsHeldByAScopedLock) {
    {
        const std::scoped_lock held{lock};
        EXPECT_EQ(holders(), 1);
        EXPECT_NO_THROW(lock.require());
        EXPECT_TRUE(rival().try_acquire().empty());
    }
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Lockable, IsHeldByAUniqueLock) {
    std::unique_lock held{lock, std::try_to_lock};
    EXPECT_TRUE(held.owns_lock());
    held.unlock();
    EXPECT_EQ(holders(), 0);
    held.lock();
    EXPECT_EQ(holders(), 1);
    std::unique_lock moved{std::move(held)};
    EXPECT_TRUE(moved.owns_lock());
    moved.unlock();
    EXPECT_TRUE(moved.try_lock_for(10ms));
    moved.unlock();
    EXPECT_TRUE(moved.try_lock_until(clock::now() + 10ms));
}

TEST_P(Lockable, TryLockFailsIfTheLockIsBusy) {
    occupy();
    EXPECT_FALSE(lock.try_lock());
    EXPECT_FALSE(lock.try_lock_for(10ms));
    EXPECT_FALSE(lock.try_lock_until(clock::now() + 10ms));
    EXPECT_FALSE(lock.try_lock_until(std::chrono::system_clock::now() + 10ms));
    EXPECT_TRUE(is_foreign());
}

TEST_P(Lockable, AcceptsAnyDurationOrTimePoint) {
    expect_locked(lock.try_lock_for(std::chrono::duration<double>{0.5}));
    expect_locked(lock.try_lock_for(500us));
    expect_locked(lock.try_lock_for(std::chrono::hours::max()));
    expect_locked(lock.try_lock_until(std::chrono::system_clock::time_point::max()));
    expect_locked(lock.try_lock_until(clock::time_point::max()));
    expect_locked(lock.try_lock_until(std::chrono::time_point_cast<std::chrono::seconds>(clock::now()) + 5s));
    expect_locked(lock.try_lock_until(clock::now() + std::chrono::duration<double>{0.5}));
}

TEST_P(Lockable, MakesOneAttemptIfTheDeadlineHasPassed) {
    expect_locked(lock.try_lock());
    expect_locked(lock.try_lock_for(0ms));
    expect_locked(lock.try_lock_for(-1h));
    expect_locked(lock.try_lock_for(std::chrono::hours::min()));
    expect_locked(lock.try_lock_for(std::chrono::nanoseconds::min()));
    expect_locked(lock.try_lock_until(clock::time_point::min()));
    expect_locked(lock.try_lock_until(std::chrono::system_clock::time_point::min()));
    expect_locked(lock.try_lock_until(std::chrono::system_clock::time_point{}));
}

/// A clock that runs at half speed.
struct slow_clock {
    using duration = clock::duration;
    using rep = duration::rep;
    using period = duration::period;
    using time_point = std::chrono::time_point<slow_clock>;
    static constexpr bool is_steady = true;
    [[nodiscard]] static time_point now() { return time_point{clock::now().time_since_epoch() / 2}; }
};

TEST_P(Lockable, UsesTheClockOfItsDeadline) {
    occupy();
    const auto deadline = slow_clock::now() + 50ms;
    EXPECT_FALSE(lock.try_lock_until(deadline));
    EXPECT_GE(slow_clock::now(), deadline);
}

TEST_P(Lockable, ReportsAFailedUnlockAsAnEvent) {
    lock.lock();
    drain(redis);
    flush();
    lock.unlock();
    EXPECT_EQ(events.count(event::kind::release_expired), 1) << events.text();
}

TEST_P(Lockable, RequireThrowsUnlessLocked) {
    EXPECT_THROW(lock.require(), lease_lost);
    EXPECT_FALSE(lock.lost().stop_possible());
    lock.lock();
    EXPECT_NO_THROW(lock.require());
    EXPECT_FALSE(lock.lost().stop_requested());
    lock.unlock();
    EXPECT_THROW(lock.require(), lease_lost);
    lock.unlock();  // A redundant unlock has no effect.
}

TEST_P(Lockable, IsReleasedByAnUnlockOnAnotherThread) {
    lock.lock();
    std::thread{[&] { lock.unlock(); }}.join();
    EXPECT_EQ(holders(), 0);
}

// A new thread usually gets the std::thread::id of the one that has just ended.
TEST_P(Lockable, DoesNotMistakeANewThreadForTheHolder) {
    std::thread{[&] { lock.lock(); }}.join();
    std::thread{[&] { EXPECT_THROW(lock.require(), lease_lost); }}.join();
}

TEST_P(Lockable, DestructorReleasesIfStillLocked) {
    {
        lockable left{make({.name = "other"})};
        std::unique_lock{left}.release();
        EXPECT_EQ(holders_of("other"), 1);
    }
    EXPECT_EQ(holders_of("other"), 0);
}

TEST_P(Lockable, DestructorLeavesTheLockOfAnotherThreadToExpire) {
    {
        lockable left{make({.name = "other"})};
        std::thread{[&] { left.lock(); }}.join();
    }
    EXPECT_EQ(holders_of("other"), 1);
}

TEST_P(Lockable, WorksInAScopedLockWithAnotherLockable) {
    lockable other{make({.name = "other"})};
    {
        const std::scoped_lock both{lock, other};
        EXPECT_EQ(holders(), 1);
        EXPECT_EQ(holders_of("other"), 1);
    }
    EXPECT_EQ(holders(), 0);
    EXPECT_EQ(holders_of("other"), 0);
}

TEST_P(Lockable, StdTryLockReleasesTheFirstLockIfTheSecondIsBusy) {
    lockable other{make({.name = "other"})};
    occupy("other");
    EXPECT_EQ(std::try_lock(lock, other), 1);
    EXPECT_EQ(holders(), 0);
}

TEST_P(Lockable, ThrowsWithoutAServerAndStaysUsable) {
    const auto impatient = connect(short_timeouts);
    lockable disconnected{make_on(impatient)};
    {
        const auto gone = inject(unreachable);
        EXPECT_THROW(disconnected.lock(), error);
        EXPECT_THROW(static_cast<void>(disconnected.try_lock()), error);
    }
    EXPECT_TRUE(disconnected.try_lock_for(generous_timeout));
    disconnected.unlock();
}

INSTANTIATE_MINIMAL(Lockable);

class LockableTiming : public contract {};
INSTANTIATE_MINIMAL(LockableTiming);

TEST_P(LockableTiming, RequireThrowsAfterTheLeaseExpires) {
    lockable lock{make(expiring())};
    const std::unique_lock held{lock};
    const auto lost = lock.lost();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return lost.stop_requested(); }));
    EXPECT_THROW(lock.require(), lease_lost);
    EXPECT_TRUE(held.owns_lock());  // std::unique_lock cannot detect the loss.
}

TEST(LockableWithTwoHolders, UnlockOfAnExpiredHolderLeavesTheNextHolderAlone) {
    const fake_lock fake;
    lockable lock{fake};
    lock.lock();
    fake.expire();
    lock.lock();
    std::thread{[&] { lock.unlock(); }}.join();
    EXPECT_NO_THROW(lock.require());
}

using LockablesOfOneName = redis_fixture;

// The two lockables exclude each other, so std::scoped_lock retries forever. Without backoff, it would send about
// 50,000 commands per second.
TEST_F(LockablesOfOneName, BackOffInAScopedLock) {
    std::optional<client> redis{std::in_place, server.url()};
    lockable one{mutex{*redis, "thing"}};
    lockable other{mutex{*redis, "thing"}};
    std::jthread stuck{[&] { EXPECT_THROW(static_cast<void>(std::scoped_lock{one, other}), error); }};
    EXPECT_TRUE(eventually(10s, [&] { return raw.calls() > 100; }));
    EXPECT_TRUE(eventually(10s, [&] {
        const auto before = raw.calls();
        std::this_thread::sleep_for(500ms);
        return raw.calls() - before < 500;
    }));
    redis.reset();  // Destroying the client ends the wait.
}

TEST(LockableWithTwoHolders, InnerLockDoesNotHideTheLossOfTheOuterOne) {
    const fake_lock fake;
    lockable lock{fake};
    const std::scoped_lock outer{lock};
    fake.expire();
    { const std::scoped_lock inner{lock}; }
    EXPECT_THROW(lock.require(), lease_lost);
}

TEST_P(Lockable, RejectsSharedLockingOfAnExclusiveLock) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, name, [&] { lock.lock_shared(); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.try_lock_shared(); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.try_lock_shared_for(1s); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.try_lock_shared_until(clock::now()); }));
}

TEST_P(Lockable, MayBeDestroyedBeforeUnlockReturns) {
    alignas(lockable) std::array<unsigned char, sizeof(lockable)> memory{};
    lockable* doomed = nullptr;
    const auto own = connect("", {.on_event = [&](const event& happening) {
                                 if (happening.type != event::kind::released) return;
                                 std::destroy_at(doomed);  // The next owner is allowed to do this.
                                 memory.fill(0);
                             }});
    doomed = new (memory.data()) lockable{make_on(own)};
    doomed->lock();
    doomed->unlock();
    EXPECT_THAT(memory, ::testing::Each(0));
}

TEST_F(LockablesOfOneName, UnlockOnAnotherThreadOfAChildSkipsTheGuardsOfItsParent) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const client redis{server.url()};
    const semaphore permits{redis, "thing", 2};
    lockable lock{permits};
    const std::scoped_lock parent_lock{lock};
    child_process child{[&] {
        lock.lock();
        std::thread{[&] { lock.unlock(); }}.join();
        EXPECT_EQ(permits.available(), 1);
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

}  // namespace
}  // namespace tranca::testing
