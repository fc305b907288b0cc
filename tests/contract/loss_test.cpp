// The loss of a lease is reported once, before the key can expire, even if the server never replies.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

SUITE_OVER_MODELS_WHERE(of.has_ttl, Loss);

TEST_P(Loss, IsReportedBeforeTheKeyCanExpireEvenIfTheServerIsFrozen) {
    const milliseconds ttl = 2s;
    const auto before = clock::now();
    auto held = make({.ttl = ttl, .margin = 1s}).acquire();
    const loss_watch loss{held};
    const auto freeze = frozen(server);
    EXPECT_TRUE(loss.reported_within(5s));
    EXPECT_GE(loss.time.load(), held.safe_until());
    EXPECT_LT(loss.time.load(), before + ttl);  // the server began to count later than `before`
    EXPECT_FALSE(held);
    EXPECT_TRUE(eventually(1s, [&] { return events.count(event::kind::lease_lost) == 1; }));
}

TEST_P(Loss, IsReportedOnceIfTimerAndExtendBothDetectIt) {
    constexpr int leases = 10;
    std::vector<guard> held;
    std::vector<std::unique_ptr<loss_watch>> losses;
    for (int i = 0; i < leases; ++i) {
        held.push_back(make({.name = std::to_string(i), .ttl = 300ms}).acquire());
        losses.push_back(std::make_unique<loss_watch>(held.back()));
    }
    for (auto& each : held) {
        const auto until = each.safe_until();
        EXPECT_TRUE(eventually(2s, [&] { return clock::now() >= until; }));
        EXPECT_FALSE(each.extend());  // while the timer finds it out as well
    }
    EXPECT_TRUE(eventually(2s, [&] { return events.count(event::kind::lease_lost) == leases; })) << events.text();
    for (const auto& loss : losses) {
        EXPECT_TRUE(eventually(2s, [&] { return loss->calls > 0; }));  // on another thread
        EXPECT_EQ(loss->calls, 1);
    }
}

TEST_P(Loss, IsPostponedByAnExtension) {
    auto held = make({.ttl = 1s}).acquire();
    const loss_watch loss{held};
    const auto first_end = held.safe_until();
    EXPECT_TRUE(eventually(2s, [&] { return clock::now() > first_end - 500ms; }));
    ASSERT_TRUE(held.extend());
    EXPECT_GT(held.safe_until(), first_end);
    EXPECT_TRUE(eventually(2s, [&] { return clock::now() > first_end + 50ms; }));
    const bool is_lost = loss.calls > 0 || !held;
    EXPECT_TRUE(!is_lost || clock::now() >= held.safe_until()) << "unless the machine stood still";
}

TEST_P(Loss, IsNotReportedAfterARelease) {
    auto released = make({.name = "released", .ttl = 300ms}).acquire();
    auto left = make({.name = "left", .ttl = 300ms}).acquire();
    const loss_watch loss{released};
    const loss_watch other_loss{left};
    const auto end = left.safe_until();
    released.release();
    left.abandon();
    EXPECT_TRUE(eventually(2s, [&] { return clock::now() > end + 50ms; }));
    EXPECT_FALSE(loss.calls > 0 || other_loss.calls > 0);
    EXPECT_EQ(events.count(event::kind::lease_lost), 0);
}

TEST_P(Loss, TokenTakenAfterTheLossIsAlreadyStopped) {
    auto held = make({.ttl = 200ms}).acquire();
    EXPECT_TRUE(eventually(2s, [&] { return !held; }));
    EXPECT_TRUE(held.lost().stop_requested());
}

TEST_P(Loss, OutlivesTheClient) {
    std::optional<client> closing{std::in_place, url()};
    auto held = make_on(*closing, {.ttl = 100ms}).acquire();
    const loss_watch loss{held};
    closing.reset();
    EXPECT_TRUE(loss.reported_within(5s));
}

TEST_P(Loss, CallbackMayUseTheGuard) {
    auto held = make({.ttl = 200ms}).acquire();
    std::atomic<int> calls{0};
    std::atomic<int> extended{0};
    const std::stop_callback on_loss{held.lost(), [&] {
                                         extended = held.extend() ? 1 : 0;
                                         held.release();
                                         static_cast<void>(make().try_acquire());  // and released
                                         ++calls;
                                     }};
    EXPECT_TRUE(eventually(5s, [&] { return calls == 1; }));
    EXPECT_EQ(extended, 0);
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Loss, CallbackMayDestroyGuardAndClient) {
    auto owned = std::make_unique<client>(url());
    auto held = std::make_unique<guard>(make_on(*owned, {.ttl = 200ms}).acquire());
    std::atomic<bool> done{false};
    const std::stop_callback on_loss{held->lost(), [&] {
                                         held.reset();
                                         owned.reset();
                                         done = true;
                                     }};
    EXPECT_TRUE(eventually(5s, [&] { return done.load(); }));
}

TEST_P(Loss, IsNotDelayedByBlockedCallbacksOfOtherGuards) {
    std::atomic<bool> go_on{false};
    std::atomic<int> blocked{0};
    const auto block = [&] {
        ++blocked;
        EXPECT_TRUE(eventually(20s, [&] { return go_on.load(); }));
    };
    const auto first = make({.name = "first", .ttl = 200ms}).acquire();
    const std::stop_callback on_first{first.lost(), block};
    const auto second = make({.name = "second", .ttl = 200ms}).acquire();
    const std::stop_callback on_second{second.lost(), block};
    EXPECT_TRUE(eventually(5s, [&] { return blocked == 2; }));
    const auto other = make({.ttl = 100ms}).acquire();
    const loss_watch loss{other};
    EXPECT_TRUE(loss.reported_within(5s));
    EXPECT_FALSE(go_on);
    go_on = true;
}

}  // namespace
}  // namespace tranca::testing
