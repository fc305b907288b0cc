// Tests atomic downgrades and upgrades of a shared_mutex. An upgrade waits until the other readers have released.
#include "managed/features/shared_mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class ModeChange : public shared_fixture {
protected:
    [[nodiscard]] lock_mode mode() { return lock.inspect().holders.at(0).mode; }
};

TEST_F(ModeChange, IsOneRoundTripAndKeepsTheLease) {
    auto held = readers.acquire();
    ASSERT_EQ(lock.try_upgrade(held), upgrade_result::upgraded);  // Completes the one-time permission check.
    const auto lost = held.lost();
    const auto until = held.safe_until();
    raw.reset_stats();
    EXPECT_TRUE(lock.downgrade(held));
    EXPECT_EQ(lock.try_upgrade(held), upgrade_result::upgraded);
    EXPECT_EQ(lock.try_upgrade(held), upgrade_result::upgraded);
    EXPECT_EQ(raw.calls("evalsha"), 2) << "a writer needs no request to stay the writer";
    EXPECT_EQ(held.safe_until(), until);
    EXPECT_EQ(held.lost(), lost);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(ModeChange, RejectsTheGuardOfAnotherLock) {
    const client second{server.url()};
    std::vector<guard> others;
    others.push_back(shared_mutex{redis, "other"}.shared().acquire());
    others.push_back(mutex{redis, "a mutex"}.acquire());
    others.push_back(shared_mutex{second, "thing"}.shared().acquire());
    for (auto& held : others) {
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.downgrade(held); }));
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.try_upgrade(held); }));
        EXPECT_TRUE(held);
    }
    guard empty;
    EXPECT_FALSE(lock.downgrade(empty));
    EXPECT_EQ(lock.try_upgrade(empty), upgrade_result::lost);
}

TEST_F(ModeChange, DowngradeLetsNoReaderPassAWaitingWriter) {
    auto held = lock.acquire();
    auto writer = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    ASSERT_TRUE(lock.downgrade(held));
    EXPECT_TRUE(readers.try_acquire().empty());
    held.release();
    EXPECT_TRUE(writer.is_done(shared_wake_timeout));
}

TEST_F(ModeChange, UpgradeWaitsForOtherReadersAndPassesAWaitingWriter) {
    auto held = readers.acquire();
    auto second = readers.acquire();
    auto third = readers.acquire();
    auto writer = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    auto upgrade = wait_to_upgrade(lock, held);
    ASSERT_TRUE(wait_until_subscribed(2));
    second.release();
    EXPECT_TRUE(readers.try_acquire().empty());
    EXPECT_FALSE(upgrade.is_done());
    third.release();
    ASSERT_TRUE(upgrade.is_done(shared_wake_timeout));
    EXPECT_EQ(upgrade.result(), upgrade_result::upgraded);
    EXPECT_FALSE(writer.is_done());
    held.release();
    EXPECT_TRUE(writer.is_done(shared_wake_timeout));
}

// The upgrade's ticket expires after 10 s, whereas the reader's lease lasts a minute.
TEST_F(ModeChange, UpgradeThatWaitedDoesNotShortenTheLease) {
    auto held = readers.acquire();
    const auto lease_end = raw.checked_command({"ZSCORE", "lock:thing", holders().front()}).text;
    auto other = readers.acquire();
    auto upgrade = wait_to_upgrade(lock, held);
    ASSERT_TRUE(wait_until_subscribed(1));
    other.release();
    ASSERT_EQ(upgrade.result(), upgrade_result::upgraded);
    EXPECT_EQ(raw.checked_command({"ZSCORE", "lock:thing", holders().front()}).text, lease_end);
    EXPECT_GT(raw.pttl("lock:thing"), 30'000);
}

// The server has granted the upgrade, but the notification has not arrived.
TEST_F(ModeChange, CanceledUpgradeKeepsTheReadLock) {
    tcp_proxy proxy{server.tcp()};
    const auto far = lock_on_new_client(proxy.url());
    auto held = far.shared().acquire();
    auto other = readers.acquire();
    auto upgrade = wait_to_upgrade(far, held);
    ASSERT_TRUE(wait_until_subscribed(1));
    proxy.black_hole(direction::to_client, 2);  // Connection 2 is the subscription.
    other.release();
    EXPECT_EQ(mode(), lock_mode::exclusive);
    upgrade.stop();
    EXPECT_EQ(upgrade.result(), upgrade_result::busy);
    EXPECT_TRUE(eventually(long_wait, [&] { return mode() == lock_mode::shared; }));
    EXPECT_TRUE(readers.try_acquire());
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_EQ(held.release(), release_result::released);
}

// Two upgrading readers would deadlock, because each waits for the other to release.
TEST_F(ModeChange, SecondUpgradeIsRejectedImmediately) {
    auto first = readers.acquire();
    auto second = readers.acquire();
    auto upgrade = wait_to_upgrade(lock, first);
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_EQ(lock.try_upgrade(second), upgrade_result::refused);
    EXPECT_EQ(lock.try_upgrade_for(second, long_wait), upgrade_result::refused);
    EXPECT_TRUE(second);
    EXPECT_FALSE(upgrade.is_done());
    second.release();
    ASSERT_TRUE(upgrade.is_done(shared_wake_timeout));
    EXPECT_EQ(upgrade.result(), upgrade_result::upgraded);
}

TEST_F(ModeChange, UpgradeSucceedsOnceADeadReaderExpires) {
    auto held = readers.acquire();
    lock_for(1s).shared().acquire().abandon();
    EXPECT_EQ(lock.try_upgrade(held), upgrade_result::busy);
    const stopwatch since_start;
    EXPECT_EQ(lock.try_upgrade_for(held, long_wait), upgrade_result::upgraded);
    EXPECT_LT(since_start.elapsed(), shared_wake_timeout);
}

TEST_F(ModeChange, DestroyingTheClientCancelsAnUpgrade) {
    const auto other = readers.acquire();
    auto own = std::make_unique<client>(server.url());
    const shared_mutex own_lock{*own, "thing", shared_with_ttl(60s)};
    auto held = own_lock.shared().acquire();
    const std::jthread end{[&] {
        EXPECT_TRUE(wait_until_subscribed(1));
        own.reset();
    }};
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return own_lock.try_upgrade_for(held, long_wait); }));
    EXPECT_TRUE(held);
}

TEST_F(ModeChange, LeaseIsRenewedDuringAndAfterAnUpgrade) {
    const shared_mutex renewed{redis, "thing", {.ttl = 1500ms}};
    auto held = renewed.shared().acquire();
    auto other = readers.acquire();
    auto upgrade = wait_to_upgrade(renewed, held);
    EXPECT_TRUE(throughout(1700ms, [&] { return !!held; }));
    other.release();
    ASSERT_EQ(upgrade.result(), upgrade_result::upgraded);
    EXPECT_TRUE(throughout(1700ms, [&] { return !!held; }));
    EXPECT_EQ(mode(), lock_mode::exclusive);
}

// The call that detects the loss returns only after the lost() callbacks have run.
TEST_F(ModeChange, ReportsALostLeaseToACallbackThatDestroysTheGuard) {
    for (const bool upgrades : {true, false}) {
        auto held = std::make_unique<guard>(upgrades ? readers.acquire() : lock.acquire());
        const auto lost = held->lost();
        const std::stop_callback listener{lost, [&] { held.reset(); }};
        raw.del("lock:thing");
        if (upgrades) EXPECT_EQ(lock.try_upgrade(*held), upgrade_result::lost);
        else EXPECT_FALSE(lock.downgrade(*held));
        EXPECT_TRUE(lost.stop_requested());
        EXPECT_EQ(held, nullptr);
        EXPECT_TRUE(holders().empty());
    }
}

TEST_F(ModeChange, UpgradeFailsWhenTheReadLeaseExpires) {
    const auto other = readers.acquire();
    const shared_mutex expiring{redis, "thing", {.ttl = 1s, .renew_every = 0ms}};
    auto held = expiring.shared().acquire();
    const stopwatch since_start;
    EXPECT_EQ(expiring.try_upgrade_for(held, long_wait), upgrade_result::lost);
    EXPECT_LT(since_start.elapsed(), shared_wake_timeout);
    EXPECT_FALSE(held);
}

// A server at maxmemory rejects commands that allocate, but a writer must still be able to admit readers.
TEST_F(ModeChange, DowngradeWorksDuringOom) {
    auto held = lock.acquire();
    {
        const auto full = out_of_memory(server);
        EXPECT_TRUE(lock.downgrade(held));
    }
    EXPECT_TRUE(readers.try_acquire());
}

// Upgrades and downgrades through a connection that loses replies or delays requests.
class UnconfirmedChange : public ModeChange {
protected:
    void SetUp() override {
        ASSERT_EQ(far.try_upgrade(held), upgrade_result::upgraded);  // Loads the scripts and checks permissions.
        ASSERT_TRUE(far.downgrade(held));
    }

    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url() + "?command_timeout=1s"};
    const shared_mutex far{through, "thing", shared_with_ttl(60s)};
    guard held{far.shared().acquire()};
};

TEST_F(UnconfirmedChange, IsRetriedDuringAWait) {
    for (const auto how : {ending::reset, ending::keep_open}) {
        proxy.swallow_reply("EVALSHA", how);
        EXPECT_EQ(far.try_upgrade_for(held, long_wait), upgrade_result::upgraded);
        EXPECT_EQ(mode(), lock_mode::exclusive);
        EXPECT_TRUE(far.downgrade(held));
        EXPECT_EQ(readers.acquire().fence(), held.fence());
    }
}

TEST_F(UnconfirmedChange, IsRetriedAfterSeveralLostReplies) {
    const auto read_fence = held.fence();
    proxy.hold_reply("EVALSHA");
    auto upgrading = std::async(std::launch::async, [&] { return far.try_upgrade_for(held, long_wait); });
    ASSERT_TRUE(proxy.wait_until_held(long_wait));
    proxy.swallow_reply("EVALSHA", ending::reset);
    proxy.reset_held();
    EXPECT_EQ(upgrading.get(), upgrade_result::upgraded);
    EXPECT_TRUE(proxy.wait_until_swallowed(long_wait));
    EXPECT_EQ(mode(), lock_mode::exclusive);
    EXPECT_GT(held.fence(), read_fence);
}

TEST_F(UnconfirmedChange, KeepsTheReadLock) {
    proxy.swallow_reply("EVALSHA", ending::keep_open);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return far.try_upgrade(held); }));
    EXPECT_TRUE(held);
    EXPECT_TRUE(eventually(long_wait, [&] { return mode() == lock_mode::shared; }));
    EXPECT_TRUE(readers.try_acquire());
}

// A downgrade that is delivered late would make the writer a reader without its knowledge.
TEST_F(UnconfirmedChange, CannotUndoALaterUpgrade) {
    ASSERT_EQ(far.try_upgrade(held), upgrade_result::upgraded);
    proxy.hold("EVALSHA");
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return far.downgrade(held); }));
    EXPECT_EQ(far.try_upgrade(held), upgrade_result::refused);
    EXPECT_EQ(mode(), lock_mode::exclusive);
    proxy.forward_held();
    EXPECT_TRUE(eventually(long_wait, [&] { return mode() == lock_mode::shared; }));
    EXPECT_TRUE(far.downgrade(held));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(UnconfirmedChange, RetriedDowngradeForbidsAnUpgrade) {
    ASSERT_EQ(far.try_upgrade(held), upgrade_result::upgraded);
    proxy.swallow_reply("EVALSHA", ending::reset);
    EXPECT_TRUE(far.downgrade(held));
    EXPECT_EQ(far.try_upgrade(held), upgrade_result::refused) << "the first request may still arrive";
}

TEST_F(UnconfirmedChange, ShortReleaseAfterEndsTheLease) {
    proxy.black_hole(direction::to_client);
    EXPECT_EQ(held.release_after(30s), release_result::unknown);
    EXPECT_FALSE(held) << "the server may have shortened the lease";
    proxy.pass();
}

// The upgrade could otherwise restart the lease with the shorter TTL.
TEST_F(UnconfirmedChange, LockWithAnotherTtlRejectsTheGuard) {
    EXPECT_TRUE(fails_with(errc::invalid_argument,
                           [&] { return shared_mutex(through, "thing", shared_with_ttl(1s)).try_upgrade(held); }));
}

using UpgradeHandle = redis_fixture;

TEST_F(UpgradeHandle, MayHaveAnotherLabel) {
    const client redis{server.url()};
    const shared_mutex first{redis, "thing", {.label = "a"}}, second{redis, "thing", {.label = "b"}};
    auto held = first.shared().acquire();
    EXPECT_EQ(second.try_upgrade(held), upgrade_result::upgraded);
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(second.downgrade(held));
    EXPECT_EQ(held.release(), release_result::released);
    held = mutex{redis, "thing"}.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return second.try_upgrade(held); }));
}

}  // namespace
}  // namespace tranca::testing
