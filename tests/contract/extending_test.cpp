// extend() resets the ttl. It never adds to the ttl or creates a key, and a refusal is final.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

SUITE_OVER_EVERY_MODEL(Extending);

TEST_P(Extending, ReturnsTrueWhileHeld) {
    auto held = make().acquire();
    const auto token = owner();
    for (int i = 0; i < 100; ++i)
        ASSERT_TRUE(held.extend());
    EXPECT_TRUE(held);
    EXPECT_EQ(owner(), token);
    EXPECT_EQ(holders(), 1);
}

TEST_P(Extending, FailsAndChangesNothingIfAnotherClientHolds) {
    auto held = make().acquire();
    occupy();
    const auto left = of.has_ttl ? milliseconds_left(10s) : 0;
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_TRUE(is_foreign());
    EXPECT_TRUE(!of.has_ttl || milliseconds_left(10s) <= left);
}

TEST_P(Extending, NeverBringsBackWhatIsGone) {
    const auto other = another_client();
    auto held = make().acquire();
    std::atomic<int> losses{0};
    const std::stop_callback on_loss{held.lost(), [&] { ++losses; }};
    flush();
    { const auto between = make_on(other).acquire(); }
    EXPECT_EQ(losses, 0);
    EXPECT_FALSE(held.extend());
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_TRUE(eventually(5s, [&] { return losses == 1; }));
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(losses, 1);
    EXPECT_TRUE(eventually(5s, [&] { return events.count(event::kind::lease_lost) == 1; })) << events.text();
}

TEST_P(Extending, AfterAReleaseReturnsFalseAndReportsNoLoss) {
    auto held = make().acquire();
    const auto lost = held.lost();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(lost.stop_requested());
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Extending, ThatGetsNoReplyThrowsAndChangesNothing) {
    const client hasty = another_client("?command_timeout=100ms&connect_timeout=100ms");
    guard held;
    // Behind a proxy the first request takes two connections, for which so short a time may not do.
    ASSERT_TRUE(
        eventually(patience, [&] { return !thrown_by([&] { held = make_on(hasty, {.ttl = 30s}).acquire(); }); }));
    const auto until = held.safe_until();
    {
        const auto freeze = frozen(server);
        EXPECT_TRUE(fails_with(errc::timeout, [&] { held.extend(); }));
        EXPECT_TRUE(held);
        EXPECT_EQ(held.safe_until(), until);
        EXPECT_FALSE(held.lost().stop_requested());
    }
    // So short a time may not do at once on a busy machine.
    EXPECT_TRUE(eventually(5s, [&] {
        bool extended = false;
        const auto late = thrown_by([&] { extended = held.extend(); });
        EXPECT_TRUE(late ? late->reason() == errc::timeout : extended);
        return extended;
    }));
    EXPECT_TRUE(eventually(5s, [&] { return held.release() == release_result::released; }));
}

TEST_P(Extending, FailsIfTheKeyHasAnotherType) {
    auto held = make().acquire();
    make_wrong_type(server, of.key_of(name));
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_TRUE(held.lost().stop_requested());
    EXPECT_EQ(raw.must({"LLEN", of.key_of(name)}), 1);
}

SUITE_OVER_MODELS_WHERE(of.has_ttl, ExtendingTtl);

TEST_P(ExtendingTtl, SetsAndNeverAdds) {
    auto held = make({.ttl = 10s}).acquire();
    for (int i = 0; i < 50; ++i) {
        ASSERT_TRUE(held.extend());
        EXPECT_LE(milliseconds_left(10s), 10'000);
        EXPECT_LE(held.safe_until(), clock::now() + 9s);
    }
}

TEST_P(ExtendingTtl, CountsTheLeaseFromTheRequestThatSucceeded) {
    auto held = make({.ttl = 2s}).acquire();
    auto state = no_replicas(server);
    auto well_again = clock::time_point::max();
    std::jthread other{[&] {
        std::this_thread::sleep_for(300ms);  // how long it lasts
        well_again = clock::now();
        state.end();
    }};
    EXPECT_TRUE(held.extend());
    other.join();
    EXPECT_GE(held.safe_until(), well_again + 1'700ms);  // of 1798
    EXPECT_LE(held.safe_until(), clock::now() + 1'800ms);
}

TEST_P(ExtendingTtl, IsRefusedWhenTheLeaseIsOver) {
    auto held = make({.ttl = 400ms, .margin = 200ms}).acquire();
    EXPECT_TRUE(eventually(2s, [&] { return !held; }));
    EXPECT_FALSE(held.extend());
    EXPECT_TRUE(held.lost().stop_requested());
    EXPECT_TRUE(eventually(5s, [&] { return events.count(event::kind::lease_lost) == 1; })) << events.text();
}

}  // namespace
}  // namespace tranca::testing
