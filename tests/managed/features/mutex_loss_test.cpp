// Tests that the next renewal detects a lost lease and reports the reason. Also tests release_after().
#include "managed/features/mutex_fixture.hpp"

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::testing {
namespace {

class MutexLoss : public mutex_fixture {
protected:
    /// Waits until `own` has an event of the given kind, and returns the whole log.
    [[nodiscard]] static std::string events_until(event::kind what, const event_log& own) {
        EXPECT_TRUE(eventually(10s, [&] { return own.count(what) > 0; }));
        return own.text();
    }

    event_log log;
};

// The lease is so long that only a renewal can detect the loss in time.
TEST_F(MutexLoss, IsDetectedByTheNextRenewalAndReportsTheReason) {
    const std::vector<std::pair<std::string, std::function<void()>>> cases{
        {"key was gone", [&] { raw.del(lock_key); }},
        {"another owner", [&] { occupy(); }},
        {"key was gone", [&] { make_wrong_type(server, lock_key); }}};
    for (const auto& [reason, take] : cases) {
        log = {};
        const client own{server.url(), log.options()};
        auto held = mutex{own, "thing", with_ttl(60s, 200ms)}.acquire();
        const loss_watch loss{held};
        take();
        const auto seen = raw.checked_command({"TYPE", lock_key}).text;
        EXPECT_TRUE(loss.reported_within(5s)) << reason;
        EXPECT_THAT(events_until(event::kind::lease_lost, log), HasSubstr(reason));
        EXPECT_EQ(held.release(), seen == "none" ? release_result::expired : release_result::taken);
        EXPECT_EQ(raw.checked_command({"TYPE", lock_key}), seen) << "the release modified the key";
        raw.del(lock_key);
    }
}

// No timer watches a lease that is not renewed until lost() is called.
TEST_F(MutexLoss, IsReportedOnceIfLostIsFirstCalledAfterTheLeaseEnded) {
    const client own{server.url(), log.options()};
    const auto held = mutex{own, "thing", {.ttl = 1s, .renew_every = 0ms}}.acquire();
    ASSERT_TRUE(eventually(5s, [&] { return !held; }));
    for (int call = 0; call < 2; ++call) {
        EXPECT_TRUE(held.lost().stop_requested());
        EXPECT_EQ(log.count(event::kind::lease_lost), 1);
    }
    EXPECT_THAT(log.text(), HasSubstr("the lease ended"));
}

// The message must not claim that the key is missing, because a semaphore may still have other holders.
TEST_F(MutexLoss, LostPermitIsReportedAsNoLongerHeld) {
    const client own{server.url(), log.options()};
    const auto held = semaphore{own, "thing", 2, {.ttl = 60s, .renew_every = 200ms}}.acquire();
    raw.del("semaphore:thing");
    EXPECT_THAT(events_until(event::kind::lease_lost, log), HasSubstr("no longer held"));
}

TEST_F(MutexLoss, NamesTheServerThatDidNotReply) {
    const client own{server.url() + short_timeouts, log.options()};
    const auto held = mutex{own, "thing", with_ttl(2s)}.acquire();
    const auto freeze = frozen(server);
    EXPECT_THAT(events_until(event::kind::lease_lost, log), HasSubstr(std::to_string(server.port())));
}

TEST_F(MutexLoss, RejectedRenewalIsReportedBeforeTheLoss) {
    const auto other = user_with(server, {"~*", "&*", "+@all"});
    const client own{other.url(), log.options()};
    const auto held = mutex{own, "thing", with_ttl(3s, 200ms)}.acquire();
    server.checked_command({"ACL", "SETUSER", other.name(), "-evalsha", "-eval"});
    EXPECT_THAT(events_until(event::kind::renewal_refused, log), HasSubstr("NOPERM"));
    EXPECT_TRUE(held);
    EXPECT_THAT(events_until(event::kind::lease_lost, log), HasSubstr("NOPERM"));
    EXPECT_EQ(log.count(event::kind::renewal_refused), 1) << "retries should not be reported again";
}

using Holder = mutex_fixture;

TEST_F(Holder, ReleaseAfterKeepsTheLockForThatTime) {
    const auto lock = lock_with(with_ttl(1s));
    auto held = lock.acquire();
    const loss_watch loss{held};
    held.release_after(2500ms);
    EXPECT_TRUE(held.is_released());
    EXPECT_TRUE(throughout(1500ms, [&] { return exists() && lock.try_acquire().empty(); })) << "must outlast the TTL";
    EXPECT_TRUE(simulated_process()->lock.try_acquire_for(5s));
    EXPECT_EQ(loss.calls, 0);

    auto late = lock.acquire();
    ASSERT_TRUE(throughout(60ms, [&] { return !!late; }));
    late.release_after(50ms);  // The lock has already been held for that long.
    EXPECT_FALSE(exists());
}

TEST_F(Holder, ReleaseAfterReportsADeletedKey) {
    auto held = lock_with(with_ttl(60s)).acquire();
    raw.del(lock_key);
    EXPECT_EQ(held.release_after(60s), release_result::expired);
    EXPECT_FALSE(exists());
}

TEST_F(Holder, ReleaseAfterReportsAnExpiredLease) {
    auto held = lock_with({.ttl = 1s, .renew_every = 0ms}).acquire();
    ASSERT_TRUE(eventually(5s, [&] { return !held; }));
    EXPECT_EQ(held.release_after(60s), release_result::expired);
}

TEST_F(Holder, UnconfirmedReleaseAfterIsRetriedInTheBackground) {
    tcp_proxy proxy{server.tcp()};
    const client own{proxy.url() + short_timeouts};
    auto held = mutex{own, "thing", with_ttl(30s)}.acquire();
    proxy.black_hole(direction::to_server);
    EXPECT_EQ(held.release_after(1h), release_result::unknown);
    EXPECT_FALSE(held);
    proxy.pass();
    EXPECT_TRUE(eventually(20s, [&] { return raw.pttl(lock_key) > 60'000; }));
}

using ReleaseAfter = mutex_fixture;

TEST_F(ReleaseAfter, IsNotOverwrittenByAResentRenewal) {
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url() + "?command_timeout=20s"};
    auto held = mutex{through, "thing", with_ttl(60s, 200ms)}.acquire();
    flush_scripts(server);
    proxy.hold_reply(extend_call());
    ASSERT_TRUE(proxy.wait_until_held(10s));
    raw.checked_command({"SCRIPT", "LOAD", std::string{scripts::mutex_transfer.text}});
    std::jthread releasing{[&] { held.release_after(1h); }};
    EXPECT_TRUE(eventually(10s, [&] { return proxy.commands(script_call(scripts::mutex_transfer)) > 0; }));
    proxy.forward_held();
    releasing.join();
    state_of(through)->drain();
    EXPECT_GT(raw.pttl(lock_key), 60'000);
}

}  // namespace
}  // namespace tranca::testing
