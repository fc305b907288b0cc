// Stage 6, guarded_semaphore, and its helper lock. counting_semaphore_test.cpp covers its permits.
#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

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

TEST_F(Overtaking, KeepsTheLimitOfAGuardedSemaphoreEvenIfItsLockExpires) {
    EXPECT_EQ(holders(guarded(proxied), guarded(redis), true), 1);
    EXPECT_THAT(raw.keys(), ElementsAre("thing:counter"));
}

TEST_F(Overtaking, KeepsTheLimitOfAGuardedSemaphoreEvenIfAThirdClientHasItsLock) {
    proxy.hold(nth(2, "MULTI"));
    auto overtaken = begin_attempt(guarded(proxied));
    raw.del(lock_key);
    const auto second = guarded(redis).try_acquire();
    raw.set(lock_key, "a third client");
    proxy.forward_held();
    EXPECT_TRUE(second);
    EXPECT_TRUE(overtaken.get().empty());
}

using HelperLock = library_fixture;

TEST_F(HelperLock, HasATtlAndIsReleasedAfterAnyOutcome) {
    const guarded_semaphore permits{proxied, "thing", 1};
    auto held = permits.acquire();
    EXPECT_EQ(proxy.commands(matching_regex("^SET .* NX PX 10000$")), 1u);
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    held.release();
    raw.set("thing:owner", "not a sorted set");
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return permits.try_acquire(); }));
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

TEST_F(HelperLock, MakesTheSemaphoreBusyAfterItsWait) {
    raw.set("lock:thing", "another", 60s);
    const guarded_semaphore permits{proxied, "thing", 1, {}, {.wait = 50ms}};
    EXPECT_TRUE(takes_between(50ms, 1s, [&] { EXPECT_TRUE(permits.try_acquire().empty()); }));
    EXPECT_LE(proxy.commands("SET"), 20U) << "the pause grows to between 4 and 8 ms";
}

TEST_F(HelperLock, AdmitsABurstOverASlowLink) {
    proxy.delay_requests(2ms);
    std::vector<checked_future<bool>> callers;
    for (int i = 0; i < 16; ++i) {
        callers.push_back(in_background([&] {
            connection own{options_for(proxy.where())};
            return !guarded_semaphore{own, "thing", 100}.try_acquire().empty();
        }));
    }
    for (auto& is_admitted : callers)
        EXPECT_TRUE(is_admitted.get());
}

TEST_F(HelperLock, IsNotTakenWhileTheSemaphoreIsFull) {
    const guarded_semaphore permits{proxied, "thing", 1};
    const auto held = permits.acquire();
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire_for(100ms).empty());
    EXPECT_EQ(proxy.commands("ZCOUNT"), proxy.commands().size());
}

TEST_F(HelperLock, IsNotTakenBecauseOfAnotherLocksUnconfirmedRelease) {
    const guarded_semaphore permits{proxied, "thing", 1};
    const auto held = permits.acquire();
    auto other = px_lock{proxied, "other"}.acquire();
    const auto rejecting_writes = disk_error(server);
    other = {};
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(proxy.commands("SET"), 0U);
}

TEST_F(HelperLock, WorksWithinAKeyPattern) {
    const acl_user user{server, "app", {"~app:*", "+@all"}};
    connection limited{{.port = proxy.where().port, .user = "app", .password = user.password()}};
    const guarded_semaphore permits{limited, "app:calls", 1, {.now = clock_at(0ms)}, {.prefix = "app:lock:"}};
    const auto held = permits.acquire();
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(proxy.commands("SET|ZADD"), 0U);
    wall += 10s;
    EXPECT_EQ(permits.available(), 1);
}

TEST_F(HelperLock, IsNotAwaitedBeyondTheCallersDeadline) {
    raw.set("lock:thing", "another", 60s);
    const guarded_semaphore permits{redis, "thing", 1, {}, {.wait = 5s}};
    EXPECT_TRUE(takes_between(50ms, 500ms, [&] { EXPECT_TRUE(permits.try_acquire_for(50ms).empty()); }));
}

TEST_F(HelperLock, IsPolledByAWaitLikeAnyBusyLock) {
    raw.set("lock:thing", "crashed", 60s);
    EXPECT_TRUE(guarded_semaphore(proxied, "thing", 1, {}, {.wait = 1h}).try_acquire_for(3s).empty());
    EXPECT_LE(proxy.commands("SET"), 270U);
}

TEST_F(HelperLock, FailsAnAttemptThatOutlastsItsTtl) {
    proxy.delay_replies(300ms, "EXEC");
    const guarded_semaphore permits{proxied, "thing", 1, {}, {.ttl = 500ms}};
    EXPECT_TRUE(fails_with(errc::timeout, "helper lock", [&] { return permits.try_acquire(); }));
    EXPECT_EQ(permits.available(), 1);
}

TEST_F(HelperLock, FailsAnAttemptWhosePermitExpiresDuringItsRelease) {
    const guarded_semaphore permits{proxied, "thing", 1, {500ms}};
    permits.acquire().release();
    proxy.delay_replies(600ms, matching_regex("^EVAL[^]* lock:thing"));
    EXPECT_TRUE(fails_with(errc::timeout, "lease had expired", [&] { return permits.try_acquire(); }));
}

TEST_F(HelperLock, GivesASecondChanceIfThePermitExpiresDuringItsRelease) {
    connection own{options_for(proxy.where(), 1s)};
    const guarded_semaphore permits{own, "thing", 1, {10s, 9'500ms}};  // The expired permit has to be released first.
    permits.acquire().release();
    proxy.hold(matching_regex("^EVAL[^]* lock:thing"));
    EXPECT_TRUE(takes_between(1s, 2s, [&] { EXPECT_TRUE(is_granted(permits.try_acquire_for(0s))); }));
}

TEST_F(HelperLock, DoesNotUseUpThePermitsTtl) {
    raw.set("lock:thing", "another", 1s);
    EXPECT_TRUE(is_granted(guarded_semaphore(redis, "thing", 1, {500ms}).try_acquire()));
}

TEST_F(HelperLock, RejectsBadOptions) {
    for (const auto& bad : std::vector<helper_lock_options>{{.ttl = 0ms}, {.wait = -1ms}, {.prefix = ""}})
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return guarded_semaphore{redis, "thing", 1, {}, bad}; }));
}

using HelperLockWithoutTtl = library_fixture;

// The procedure of "Rolling deployment" in docs/migration.md.
TEST_F(HelperLockWithoutTtl, IsFoundAndFreedThroughAPxLock) {
    raw.set("lock:calls", "an old worker");
    const guarded_semaphore calls{redis, "calls", 5};
    EXPECT_TRUE(calls.try_acquire().empty());

    const px_lock helper{redis, "calls"};
    const auto holder = helper.holder().value();
    EXPECT_EQ(holder.remaining, std::nullopt);
    EXPECT_EQ(helper.release(holder.owner_token), release_result::released);
    EXPECT_FALSE(calls.try_acquire().empty());
}

using GuardedSemaphore = library_fixture;

// With such a client, a claim that gets no permit goes to confirm_claim(), which must not turn it into a grant. To get
// that far, the semaphore has to fill up after the attempt has counted its holders.
TEST_F(GuardedSemaphore, KeepsItsLimitThroughAClientThatMayResend) {
    guard rival;
    const connection forwarding{function_adapter([&](const auto& command, auto) {
        if (command.front() == "SET") rival = guarded_semaphore{redis, "thing", 1}.acquire();
        return redis.command(command);
    })};
    EXPECT_TRUE(guarded_semaphore(forwarding, "thing", 1).try_acquire().empty());
    EXPECT_TRUE(rival);
}

}  // namespace
}  // namespace tranca::testing
