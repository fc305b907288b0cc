// Tests transferring a held lock to another client with guard::hand_off() and adopt().
#include <tranca/managed/detail/runtime/lease.hpp>

#include "support/tcp_proxy.hpp"

namespace tranca::testing {
namespace {

// The parameter is "mutex", "semaphore" or "numbered". A holder takes both permits of a semaphore.
class HandOff : public redis_fixture, public ::testing::WithParamInterface<std::string> {
protected:
    [[nodiscard]] semaphore permits_on(const client& user, const std::string& name = "thing") const {
        return {user, name, 2, {.numbered = GetParam() == "numbered"}};
    }
    [[nodiscard]] acquirable lock_on(const client& user) const {
        if (GetParam() == "mutex") return mutex{user, "thing"};
        return permits_on(user).weighted(2);
    }
    [[nodiscard]] guard adopt(const client& user, std::string_view offer, const std::string& name = "thing") const {
        return GetParam() == "mutex" ? mutex{user, name}.adopt(offer) : permits_on(user, name).adopt(offer);
    }

    // Loads the scripts, so that the next EVALSHA through the proxy does not fail with NOSCRIPT.
    void warm_up(const client& user) const { static_cast<void>(adopt(user, lock_on(user).acquire().hand_off(1min))); }

    client redis{server.url()};
    const client worker{server.url()};
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url()};
};
INSTANTIATE_TEST_SUITE_P(, HandOff, ::testing::Values("mutex", "semaphore", "numbered"),
                         [](const auto& shown) { return shown.param; });

TEST_P(HandOff, AdopterKeepsPermitNumbersGetsALargerFencingTokenAndRenews) {
    auto first = lock_on(redis).acquire();
    const auto offer = first.hand_off(1h);
    EXPECT_TRUE(first.is_released());
    EXPECT_LT(offer.size(), 60U);
    EXPECT_TRUE(lock_on(worker).try_acquire().empty());
    EXPECT_EQ(lock_on(worker).inspect().label(), "awaits adoption");
    EXPECT_GT(lock_on(worker).inspect().remaining(), 59min);

    auto second = adopt(worker, offer);
    ASSERT_TRUE(second);
    EXPECT_TRUE(std::ranges::equal(second.permit_numbers(), first.permit_numbers()));
    EXPECT_EQ(second.permit_numbers().size(), GetParam() == "numbered" ? 2U : 0U);
    EXPECT_TRUE(GetParam() == "semaphore" ? !second.fence() : second.fence() > first.fence());
    EXPECT_LE(lock_on(worker).inspect().remaining(), 10s);
    const auto until = second.safe_until();
    EXPECT_TRUE(eventually(20s, [&] { return second.safe_until() > until + 1s; }));
    EXPECT_EQ(second.release(), release_result::released);
    EXPECT_FALSE(lock_on(redis).try_acquire().empty());
}

TEST_P(HandOff, OnlyOneOfManyAdoptersSucceeds) {
    const auto offer = lock_on(redis).acquire().hand_off(1min);
    std::vector<guard> guards(8);
    std::vector<std::jthread> adopters;
    for (auto& held : guards)
        adopters.emplace_back([&] { held = adopt(worker, offer); });
    adopters.clear();
    EXPECT_EQ(std::ranges::count(guards, false, &guard::empty), 1);
    guards.clear();
    EXPECT_TRUE(adopt(worker, offer).empty());
}

TEST_P(HandOff, ExpiredOfferDoesNotAffectTheNextHolder) {
    const auto offer = lock_on(redis).acquire().hand_off(50ms);
    auto next = lock_on(redis).try_acquire_for(20s);
    EXPECT_TRUE(adopt(worker, offer).empty());
    EXPECT_TRUE(next.extend());
}

TEST_P(HandOff, RejectsACorruptOfferOrOneForAnotherLock) {
    const auto offer = lock_on(redis).acquire().hand_off(1min);
    for (std::size_t i = 0; i < offer.size(); ++i) {
        auto garbled = offer;
        garbled[i] = garbled[i] == '1' ? '2' : '1';
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return adopt(worker, garbled); })) << garbled;
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return adopt(worker, offer.substr(0, i)); })) << i;
    }
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return adopt(worker, offer, "other"); }));
    EXPECT_FALSE(adopt(worker, offer).empty());
}

TEST_P(HandOff, SurvivesALostReplyOnEitherSide) {
    warm_up(through);
    auto first = lock_on(through).acquire();
    proxy.swallow_reply("EVALSHA", ending::reset);
    const auto offer = first.hand_off(1min);
    proxy.swallow_reply("EVALSHA", ending::reset);
    auto second = adopt(through, offer);
    EXPECT_TRUE(second.extend());
    EXPECT_TRUE(std::ranges::equal(second.permit_numbers(), first.permit_numbers()));
}

TEST_P(HandOff, DelayedRequestsOfTheFirstHolderHaveNoEffect) {
    auto first = lock_on(through).acquire();
    ASSERT_TRUE(first.extend(2h));
    const auto offer = first.hand_off(1h);
    const auto release = lease_of(first)->context().commands_of().release(lease_of(first)->owner());
    const auto send_all_again = [&] {
        for (const auto& late : proxy.commands())
            raw.command(late.arguments);
        send_request(redis, release);
    };
    send_all_again();
    EXPECT_THAT(lock_on(worker).inspect().remaining(), AllOf(::testing::Gt(59min), ::testing::Le(1h)));
    auto second = adopt(worker, offer);
    send_all_again();
    EXPECT_LE(lock_on(worker).inspect().remaining(), 10s);
    EXPECT_EQ(second.release(), release_result::released);
}

TEST_P(HandOff, GuardIsFalseBeforeTheRequestIsSent) {
    warm_up(through);
    auto first = lock_on(through).acquire();
    proxy.hold_reply("EVALSHA");
    const std::jthread handing{[&] { static_cast<void>(first.hand_off(1min)); }};
    ASSERT_TRUE(proxy.wait_until_held(20s));
    EXPECT_FALSE(first);
    proxy.forward_held();
}

TEST_P(HandOff, FreesTheLockIfUnconfirmed) {
    const client impatient{proxy.url() + short_timeouts};
    warm_up(impatient);
    auto first = lock_on(impatient).acquire();
    proxy.black_hole(direction::to_client);
    EXPECT_TRUE(thrown_by([&] { return first.hand_off(1h); }));
    proxy.pass();
    EXPECT_FALSE(lock_on(worker).try_acquire_for(30s).empty());
}

TEST_P(HandOff, AdoptionWithADestroyedClientThrowsAndKeepsTheOffer) {
    const auto offer = lock_on(redis).acquire().hand_off(1min);
    std::optional<client> ended{std::in_place, server.url()};
    const mutex lock{*ended, "thing"};
    const auto permits = permits_on(*ended);
    ended.reset();
    EXPECT_TRUE(
        fails_with(errc::stopped, [&] { return GetParam() == "mutex" ? lock.adopt(offer) : permits.adopt(offer); }));
    EXPECT_FALSE(adopt(worker, offer).empty());
}

TEST_P(HandOff, ThrowsIfTheLockIsLost) {
    auto first = lock_on(redis).acquire();
    raw.checked_command({"FLUSHALL"});
    EXPECT_THROW(static_cast<void>(first.hand_off(1min)), lease_lost);
    EXPECT_THROW(static_cast<void>(first.hand_off(1min)), lease_lost);
}

TEST_P(HandOff, LastsOnlyOneTtlIfDeliveredAfterItsClientIsDestroyed) {
    {
        const client impatient{proxy.url() + short_timeouts};
        warm_up(impatient);
        auto first = lock_on(impatient).acquire();
        proxy.hold("EVALSHA");
        proxy.refuse_connections();
        EXPECT_TRUE(error_of([&] { return first.hand_off(1h); }).in_doubt());
    }
    proxy.forward_held();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return lock_on(worker).inspect().label() == "awaits adoption"; }));
    EXPECT_LE(lock_on(worker).inspect().remaining(), 10s);
}

TEST_P(HandOff, ReturnsTheOfferIfOnlyItsExtensionIsInDoubt) {
    warm_up(through);
    auto first = lock_on(through).acquire();
    proxy.hold_reply(nth(2, "EVALSHA"));
    proxy.refuse_connections();
    const auto offer = first.hand_off(1h);
    EXPECT_TRUE(proxy.wait_until_held(1s));
    EXPECT_FALSE(adopt(worker, offer).empty());
}

TEST_P(HandOff, AdoptionInDoubtDoesNotReleaseTheLock) {
    warm_up(through);
    const auto offer = lock_on(redis).acquire().hand_off(1h);
    proxy.black_hole(direction::to_client);
    EXPECT_TRUE(error_of([&] { return adopt(through, offer); }).in_doubt());
    proxy.pass();
    EXPECT_TRUE(lock_on(worker).try_acquire_for(500ms).empty());
}

TEST_P(HandOff, FailedReleaseAfterDoesNotBecomeAReleaseAfterALostReply) {
    warm_up(through);
    proxy.swallow_reply();
    auto held = lock_on(through).acquire();
    raw.checked_command({"ACL", "SETUSER", "default", "resetkeys"});
    EXPECT_EQ(held.release_after(1h), release_result::unknown);
    raw.checked_command({"ACL", "SETUSER", "default", "allkeys"});
    EXPECT_TRUE(lock_on(worker).try_acquire_for(2s).empty());
}

}  // namespace
}  // namespace tranca::testing
