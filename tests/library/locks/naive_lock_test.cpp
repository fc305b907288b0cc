// Stage 1, naive_lock. primitives_test.cpp covers what it shares with the other locks.
#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

using NaiveLock = stage_fixture;

TEST_F(NaiveLock, SendsOnlySetnx) {
    const naive_lock lock{proxied, "thing"};
    EXPECT_THAT(commands_of_attempt(lock), ElementsAre("SETNX lock:thing OWNER"));
    EXPECT_EQ(raw.pttl("lock:thing"), -1);
}

TEST_F(FailureMode, NaiveLockStaysHeldAfterACrash) {
    const auto is_free_after_a_crash = [&](const acquirable& lock) {
        lock.acquire().abandon();
        let_expire();
        return !lock.try_acquire().empty();
    };
    EXPECT_FALSE(is_free_after_a_crash(naive_lock{redis, "first"}));
    EXPECT_TRUE(is_free_after_a_crash(timeout_lock{redis, "second"}));
}

// The unanswered SETNX may still take the lock, and the thread would then wait forever for its own key.
TEST_F(NaiveLock, EndsAWaitIfAnAttemptIsInDoubt) {
    raw.set("lock:thing", "another holder");
    const naive_lock lock{connection{options_for(proxy.where(), 500ms)}, "thing"};
    proxy.hold(nth(2, "SETNX"));
    EXPECT_TRUE(error_of([&] { return lock.try_acquire_for(2s); }).in_doubt());
}

}  // namespace
}  // namespace tranca::testing
