// Tests that with() runs its body only while the lock is held, and never ignores a lost lock.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class With : public contract {};
INSTANTIATE_MINIMAL(With);

TEST_P(With, RunsTheBodyWhileHeldAndReleases) {
    bool ran = false;
    with(make(), [&](guard& held) {
        ran = true;
        EXPECT_TRUE(held);
        EXPECT_EQ(holders(), 1);
    });
    EXPECT_TRUE(ran);
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(With, ReturnsWhatTheBodyReturns) {
    const auto primitive = make();
    EXPECT_EQ(with(primitive, [] { return 7; }), 7);
    EXPECT_EQ(with(primitive, [](guard&) { return std::string{"text"}; }), "text");
    int value = 0;
    int& same = with(primitive, [&]() -> int& { return value; });
    EXPECT_EQ(&same, &value);
    auto moved = with(primitive, [] { return std::make_unique<int>(3); });
    EXPECT_EQ(*moved, 3);
    static_assert(std::is_void_v<decltype(with(primitive, [] {}))>);
}

TEST_P(With, PropagatesExceptions) {
    EXPECT_THROW(with(make(), [] { throw std::domain_error{"mine"}; }), std::domain_error);
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(With, PropagatesExceptionsEvenIfTheLockIsLost) {
    EXPECT_THROW(with(make(),
                      [&] {
                          flush();
                          throw std::domain_error{"mine"};
                      }),
                 std::domain_error);  // lease_lost is a std::runtime_error, so that type would accept it.
    EXPECT_EQ(events.count(event::kind::release_expired), 1) << events.text();
}

TEST_P(With, ThrowsIfALossWasDetected) {
    EXPECT_THROW(with(make(),
                      [&](guard& held) {
                          flush();
                          EXPECT_FALSE(held.extend());
                      }),
                 lease_lost);
    EXPECT_THROW(static_cast<void>(with(make(),
                                        [&](guard& held) {
                                            flush();
                                            EXPECT_FALSE(held.extend());
                                            return 1;
                                        })),
                 lease_lost);
}

TEST_P(With, ThrowsIfOnlyItsReleaseFindsTheLockGone) {
    EXPECT_THROW(with(make(), [&] { flush(); }), lease_lost);
    const auto other = connect(short_timeouts);
    guard rival;
    const auto take_over = [&] {
        flush();
        rival = make_on(other).acquire();
        return 1;
    };
    EXPECT_THROW(with(make(), take_over), lease_lost);
}

TEST_P(With, DoesNotThrowIfItsReleaseIsUnconfirmed) {
    const auto impatient = connect(short_timeouts);
    std::optional<decltype(inject(frozen))> silence;
    const auto inner = [&] { with(make_on(impatient), [&] { silence.emplace(inject(frozen)); }); };
    // Only the first release waits for its timeout.
    EXPECT_TRUE(takes_between(0ms, 900ms, [&] { with(make_on(impatient, {.name = "outer"}), inner); }));
}

TEST_P(With, LetsTheBodyRelease) {
    bool continued = false;
    with(make(), [&](guard& held) {
        EXPECT_EQ(held.release(), release_result::released);
        continued = true;
    });
    EXPECT_TRUE(continued);
    EXPECT_EQ(with(make(), [](guard& held) { return held.release(); }), release_result::released);
}

TEST_P(With, LetsABodyKeepTheGuard) {
    guard kept = with(make(), [](guard& held) { return std::move(held); });
    EXPECT_TRUE(kept);
    EXPECT_EQ(holders(), 1);
    with(make({.name = "other"}), [](guard& held) { held.abandon(); });
}

TEST_P(With, NeverRunsTheBodyWithoutTheLock) {
    bool ran = false;
    const auto impatient = connect(short_timeouts);
    const auto primitive = make_on(impatient);
    const auto gone = inject(unreachable);
    EXPECT_THROW(with(primitive, [&] { ran = true; }), error);
    EXPECT_FALSE(ran);
}

class WithTtl : public contract {};
INSTANTIATE_MINIMAL(WithTtl);

TEST_P(WithTtl, ThrowsIfTheLeaseExpiresDuringTheBody) {
    bool ran = false;
    EXPECT_THROW(with(make(expiring()),
                      [&](guard& held) {
                          ran = true;
                          EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
                      }),
                 lease_lost);
    EXPECT_TRUE(ran);
}

TEST_P(WithTtl, DoesNotThrowIfTheBodyReleasedInTime) {
    with(make(expiring()), [&](guard& held) {
        const auto until = held.safe_until();
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return clock::now() > until; }));
    });
}

}  // namespace
}  // namespace tranca::testing
