// Stage 3, px_lock. primitives_test.cpp covers what it shares with the other locks, and contract/reading_test.cpp
// covers reading().
#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

using PxLock = stage_fixture;

TEST_F(PxLock, SetsItsKeyAndItsTtlInOneCommand) {
    const px_lock lock{proxied, "thing", {5s}};
    EXPECT_THAT(commands_of_attempt(lock), ElementsAre("SET lock:thing OWNER NX PX 5000"));
}

TEST_F(FailureMode, PxLockIsGrantedWhileAPausedHolderIsAboutToWrite) {
    const px_lock lock{redis, "thing"};
    const auto paused = lock.acquire();
    const bool decided_to_write = static_cast<bool>(paused);
    let_expire();  // The pause falls between that check and the write.
    const auto next = lock.try_acquire();
    EXPECT_TRUE(decided_to_write && next);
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

TEST_F(PxLock, AcceptsAKeyOfOneMebibyte) {
    const std::string name(1'024 * 1'024 - "lock:"s.size(), 'x');
    EXPECT_NO_THROW(px_lock(redis, name));
    EXPECT_THROW(px_lock(redis, name + 'x'), error);
}

TEST_F(PxLock, TellsTheLastMillisecondOfAHolderFromAMissingTtl) {
    const fake_server expiring{always("*2\r\n+token\r\n:0\r\n")};
    EXPECT_EQ(px_lock(connection{expiring.url()}, "thing").holder().value().remaining, 0ms);
}

TEST_F(PxLock, IsInDoubtIfItCannotConfirmTheReleaseOfALateGrant) {
    px_lock{proxied, "thing"}.acquire().release();  // Checks the permissions.
    const px_lock brief{proxied, "thing", {.ttl = 10s, .margin = 9'500ms}};
    proxy.delay_replies(600ms, "SET");
    auto attempt = in_background([&] { return brief.try_acquire(); });
    std::this_thread::sleep_for(900ms);  // The first grant has been released, and the second is on its way.
    const auto outage = demoted(server);
    const auto failure = error_of([&] { return attempt.get(); });
    EXPECT_THAT(failure.what(), HasSubstr("lease had expired"));
    EXPECT_TRUE(failure.in_doubt());
}

TEST_F(PxLock, IsInDoubtIfAWaitIsCanceledWhileAReleaseIsUnconfirmed) {
    const px_lock lock{redis, "thing"};
    auto held = lock.acquire();
    const auto outage = demoted(server);
    EXPECT_EQ(held.release(), release_result::unknown);
    std::stop_source stop;
    stop.request_stop();
    const auto failure = error_of([&] { return lock.acquire(stop.get_token()); });
    EXPECT_EQ(failure.reason(), errc::stopped);
    EXPECT_TRUE(failure.in_doubt());
}

TEST_F(PxLock, ExcludesEveryOtherLockWithItsPrefix) {
    const lock_options app{.prefix = "app:"};
    const auto held = px_lock{redis, "thing", app}.acquire();
    EXPECT_TRUE(naive_lock(redis, "thing", {.prefix = app.prefix}).try_acquire().empty());
    EXPECT_TRUE(timeout_lock(redis, "thing", app).try_acquire().empty());
    EXPECT_TRUE(fenced_lock(redis, "thing", app).try_acquire().empty());
    EXPECT_TRUE(multi_lock(redis, {"other", "thing"}, app).try_acquire().empty());
    EXPECT_TRUE(fifo_lock(redis, "thing", app).try_acquire().empty());
    EXPECT_TRUE(read_lock(redis, "thing", app).try_acquire().empty());
    EXPECT_TRUE(redlock(quorum{redis}, "thing", app).try_acquire().empty());
}

}  // namespace
}  // namespace tranca::testing
