// Tests that the loss of a lease is reported once and before the key can expire, even if the server never replies.
#include "managed/contract/contract.hpp"
#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class Loss : public contract {};
INSTANTIATE_FOR_SAMPLE(Loss);

TEST_P(Loss, IsReportedBeforeTheKeyCanExpireEvenIfTheServerIsFrozen) {
    const milliseconds ttl = 2s;
    auto held = make({.ttl = ttl, .margin = 1s}).acquire();
    const loss_watch loss{held};
    const auto before = clock::now();
    const auto expires_after = before + milliseconds{milliseconds_left()};
    const auto freeze = inject(frozen);
    EXPECT_TRUE(loss.reported_within(5s));
    EXPECT_GE(loss.time.load(), held.safe_until());
    EXPECT_LT(loss.time.load(), expires_after);
    EXPECT_FALSE(held);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return events.count(event::kind::lease_lost) == 1; }));
}

TEST_P(Loss, LetsItsCallbackRaiseASignal) {
    const auto held = make(expiring()).acquire();
    const recorded_signal raised{SIGUSR1};
    const std::stop_callback on_loss{held.lost(), [] { std::raise(SIGUSR1); }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raised.has_arrived(); }));
}

TEST_P(Loss, IsReportedOnceIfTimerAndExtendBothDetectIt) {
    constexpr int leases = 10;
    std::vector<guard> held;
    std::deque<loss_watch> losses;
    for (int i = 0; i < leases; ++i)
        losses.emplace_back(held.emplace_back(make(expiring(std::to_string(i))).acquire()));
    for (auto& lease : held) {
        std::this_thread::sleep_until(lease.safe_until());
        EXPECT_FALSE(lease.extend());  // This races with the timer, which also detects the expiry.
    }
    for (const auto& loss : losses)
        EXPECT_TRUE(loss.reported_within(generous_timeout));
    EXPECT_TRUE(eventually(generous_timeout, [&] { return events.count(event::kind::lease_lost) >= leases; }));
    EXPECT_TRUE(throughout(50ms, [&] { return events.count(event::kind::lease_lost) == leases; })) << events.text();
}

TEST_P(Loss, IsPostponedByAnExtension) {
    auto held = make(expiring()).acquire();
    const loss_watch loss{held};
    const auto first_end = held.safe_until();
    std::this_thread::sleep_until(first_end - 700ms);
    ASSERT_TRUE(held.extend());
    EXPECT_GT(held.safe_until(), first_end + 100ms);
    EXPECT_TRUE(loss.reported_within(generous_timeout));
    EXPECT_GE(loss.time.load(), held.safe_until());
}

TEST_P(Loss, IsNotReportedAfterARelease) {
    auto released = make(expiring("released")).acquire();
    auto left = make(expiring("left")).acquire();
    const loss_watch loss{released};
    const loss_watch other_loss{left};
    const auto end = left.safe_until();
    released.release();
    left.abandon();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return clock::now() > end + 50ms; }));
    EXPECT_FALSE(loss.calls > 0 || other_loss.calls > 0);
    EXPECT_EQ(events.count(event::kind::lease_lost), 0);
}

TEST_P(Loss, StopTokenObtainedAfterTheLossIsAlreadyTriggered) {
    auto held = make(expiring()).acquire();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
    EXPECT_TRUE(held.lost().stop_requested());
}

TEST_P(Loss, IsReportedAfterTheClientIsDestroyed) {
    std::optional closing{connect()};
    auto held = make_on(*closing, expiring()).acquire();
    const loss_watch loss{held};
    closing.reset();
    EXPECT_TRUE(loss.reported_within(5s));
}

TEST_P(Loss, CallbackMayUseTheGuard) {
    auto held = make(expiring()).acquire();
    std::atomic<int> calls{0};
    std::atomic<int> extended{0};
    const std::stop_callback on_loss{held.lost(), [&] {
                                         extended = held.extend() ? 1 : 0;
                                         held.release();
                                         static_cast<void>(make().try_acquire());
                                         ++calls;
                                     }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return calls == 1; }));
    EXPECT_EQ(extended, 0);
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Loss, CallbackMayDestroyGuardAndClient) {
    auto owned = std::make_unique<clients>(connect());
    auto held = std::make_unique<guard>(make_on(*owned, expiring()).acquire());
    std::atomic<bool> done{false};
    const std::stop_callback on_loss{held->lost(), [&] {
                                         held.reset();
                                         owned.reset();
                                         done = true;
                                     }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return done.load(); }));
}

TEST_P(Loss, IsNotDelayedByBlockedCallbacksOfOtherGuards) {
    std::atomic<bool> unblocked{false};
    std::atomic<int> blocked{0};
    const auto block = [&] {
        ++blocked;
        EXPECT_TRUE(eventually(20s, [&] { return unblocked.load(); }));
    };
    const auto first = make(expiring("first")).acquire();
    const std::stop_callback on_first{first.lost(), block};
    const auto second = make(expiring("second")).acquire();
    const std::stop_callback on_second{second.lost(), block};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return blocked == 2; }));
    const auto other = make(expiring()).acquire();
    const loss_watch loss{other};
    EXPECT_TRUE(loss.reported_within(5s));
    unblocked = true;
}

}  // namespace
}  // namespace tranca::testing
