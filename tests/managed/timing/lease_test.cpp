// Tests lease behavior that depends on intervals of tens or hundreds of milliseconds.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class RenewalTiming : public mutex_fixture {
protected:
    tcp_proxy proxy{server.tcp()};
    client through{proxy.url() + "?command_timeout=300ms", {.on_event = *events}};
};

// A hung worker or a leaked guard keeps the lock for at most max_hold plus one TTL. A renewal that was sent before
// max_hold and fails is not retried after it.
TEST_F(RenewalTiming, StopsAtMaxHold) {
    auto options = with_ttl(1500ms, 300ms);
    options.max_hold = 400ms;
    const auto held = mutex{through, "thing", options}.acquire();
    const loss_watch loss{held};
    const auto end = expires_at();
    proxy.hold(extend_call());
    ASSERT_TRUE(proxy.wait_until_held(5s));
    EXPECT_TRUE(throughout(200ms, [&] { return !!held; }));
    proxy.reset_held();
    ASSERT_TRUE(loss.reported_within(10s));
    EXPECT_LT(loss.at, end);
    EXPECT_TRUE(simulated_process()->lock.try_acquire_for(5s));
}

TEST_F(RenewalTiming, SurvivesABriefNetworkOutage) {
    const mutex lock{through, "thing", with_ttl(1500ms)};
    for (int round = 0; round < 2; ++round) {  // The second round covers a later lease on the same lock.
        auto held = lock.acquire();
        ASSERT_TRUE(renewed());
        proxy.refuse_connections();
        proxy.reset_connections();
        EXPECT_TRUE(throughout(600ms, [&] { return exists(); }));
        proxy.accept_connections();
        EXPECT_TRUE(throughout(1s, [&] { return exists() && !!held; }));
        EXPECT_EQ(held.release(), release_result::released);
    }
    EXPECT_EQ(events->count(event::kind::lease_lost), 0u);
}

// If extend() fails, the renewal that became due meanwhile runs next.
TEST_F(RenewalTiming, ContinuesAfterAFailedExtension) {
    auto held = mutex{through, "thing", with_ttl(1500ms)}.acquire();
    ASSERT_TRUE(renewed(2));
    EXPECT_TRUE(throughout(350ms, [&] { return !!held; }));
    proxy.swallow_reply(extend_call(), ending::keep_open);
    // The call lasts from 350 ms to 650 ms after a renewal, and the next renewal is due at 500 ms.
    EXPECT_TRUE(thrown_by([&] { held.extend(); }));
    EXPECT_TRUE(throughout(2s, [&] { return exists() && !!held; }));
}

// A lock is passed directly between the threads of a client only within 100 ms of the server's grant.
using LocalHandOver = mutex_fixture;

TEST_F(LocalHandOver, SendsNoCommandsAndRespectsDeadlines) {
    const auto lock = lock_with(with_ttl(60s));
    auto held = lock.acquire();
    monitor_reader monitor{server};
    EXPECT_TRUE(lock.try_acquire().empty());
    const stopwatch since_start;
    EXPECT_TRUE(lock.try_acquire_for(150ms).empty());
    EXPECT_GE(since_start.elapsed(), 150ms);
    waiter stopped{lock};
    EXPECT_TRUE(stopped.wait_until_blocked());
    stopped.stop.request_stop();
    EXPECT_TRUE(stopped.done_within(10s));
    EXPECT_THAT(monitor.take_names(), IsEmpty());
    held.release();
    held = lock.acquire();  // Reacquiring restarts the 100 ms window.
    const auto before = held.fence();
    static_cast<void>(monitor.take());
    auto next = release_to_waiter(std::move(held), lock);
    EXPECT_THAT(monitor.take_names(), IsEmpty());
    EXPECT_TRUE(next);
    EXPECT_GT(next.fence(), before);
    EXPECT_TRUE(next.extend());
    EXPECT_TRUE(simulated_process()->lock.try_acquire().empty());
    EXPECT_EQ(next.release(), release_result::released);
    EXPECT_FALSE(exists());
}

TEST_F(LocalHandOver, GivesALeaseThatIsRenewedAndCanBeLost) {
    const auto lock = lock_with(with_ttl(1s));
    auto first = lock.acquire();
    const auto first_fence = first.fence().value();
    const auto next = release_to_waiter(std::move(first), lock);
    EXPECT_EQ(next.fence(), first_fence + 1) << "the lock should have been passed on locally";
    EXPECT_TRUE(throughout(1500ms, [&] { return exists() && !!next; }));
    const loss_watch loss{next};
    raw.del(lock_key);
    EXPECT_TRUE(loss.reported_within(5s));
}

// A lock is passed on locally only if its grant satisfies the next thread's replication requirement.
TEST_F(LocalHandOver, RequiresEnoughReplicaAcknowledgments) {
    replica_pair pair;
    const client replicated{pair.url()};
    constexpr replicas one_replica{.count = 1, .within = 5s};
    const auto lock_for = [&](const replicas& wanted) { return mutex{replicated, "thing", {.replicas = wanted}}; };
    for (const auto& [first, waits] : {std::pair{one_replica, 1}, std::pair{replicas{}, 2}}) {
        auto held = lock_for(first).acquire();
        guard next;
        {
            const sleeping_thread waiter{[&] { next = lock_for(one_replica).try_acquire_for(30s); }};
            EXPECT_TRUE(waiter.wait_until_blocked());
            held.release();
        }
        EXPECT_EQ(next.replicas(), 1);
        EXPECT_EQ(pair.master().raw().calls("wait"), waits);
    }
}

using Reconnecting = RenewalTiming;

TEST_F(Reconnecting, AttemptBehindAWaiterDoesNotReportAStaleError) {
    client own{proxy.url()};
    const mutex lock{own, "thing"};
    proxy.refuse_connections();
    const std::jthread waiting{[&](const std::stop_token& stop) { const auto held = lock.try_acquire_for(60s, stop); }};
    std::this_thread::sleep_for(1'150ms);  // The waiter's seventh attempt is due at 1,260 ms.
    EXPECT_TRUE(thrown_by([&] { return own.command("PING"); }));
    proxy.accept_connections();
    EXPECT_FALSE(thrown_by([&] { return lock.try_acquire(); }));
}

// Most other tests override the quorum's default timeout of 50 ms.
TEST(QuorumTimeout, DefaultSufficesForHealthyMastersAndEndsAWaitForFrozenOnes) {
    const std::array masters{client{empty_server(0).url()}, client{empty_server(1).url()},
                             client{empty_server(2).url()}};
    const quorum_mutex lock{masters, "thing"};
    auto held = lock.try_acquire_for(generous_timeout);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    const std::array silence{frozen(shared_server(0)), frozen(shared_server(1))};
    EXPECT_TRUE(takes_between(50ms, 500ms,
                              [&] { EXPECT_TRUE(fails_with(errc::timeout, [&] { return lock.try_acquire(); })); }));
}

}  // namespace
}  // namespace tranca::testing
