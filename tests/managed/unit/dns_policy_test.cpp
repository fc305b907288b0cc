// Tests which address of a DNS name a client uses while the answers rotate or change.
#include <tranca/managed/detail/topology/dns_policy.hpp>

namespace tranca::testing {
namespace {

class DnsPolicy : public ::testing::Test {
protected:
    DnsPolicy() { EXPECT_THAT(policy.on_answer({a}, {}), IsEmpty()); }

    const endpoint::address a{"a", 1}, b{"b", 1}, c{"c", 1};
    const discovery_request poll{discovery_cause::poll}, after_failure{.failed = {{"cache", 1}}};
    dns_policy policy;
};

TEST_F(DnsPolicy, StaysWhileAnswersRotate) {
    for (const auto& only : {b, c, a, b, c, a})
        EXPECT_THAT(policy.on_answer({only}, poll), IsEmpty());
}

TEST_F(DnsPolicy, MovesAfterThreeOmissionsButOnlyToAReachableAddress) {
    for (int round = 1; round <= 5; ++round)
        EXPECT_EQ(policy.on_answer({b}, poll).empty(), round < 3);
    EXPECT_EQ(policy.current(), a);
    policy.on_chosen(b);
    EXPECT_EQ(policy.current(), b);
    EXPECT_FALSE(policy.was_omitted());
}

TEST_F(DnsPolicy, NeverReconnectsToAnOmittedAddress) {
    EXPECT_THAT(policy.on_answer({b}, {discovery_cause::doubt}), ElementsAre(b));
    EXPECT_THAT(policy.on_answer({b}, poll), ElementsAre(b)) << "a move that has failed is retried in the next round";
}

TEST_F(DnsPolicy, ProbesAddressesThatTimedOutLast) {
    const discovery_request in_doubt{discovery_cause::doubt};
    policy.on_timed_out(b);
    EXPECT_THAT(policy.on_answer({b, c}, in_doubt), ElementsAre(c, b));
    policy.on_timed_out(c);
    EXPECT_THAT(policy.on_answer({c, b}, in_doubt), ElementsAre(b, c));
    EXPECT_THAT(policy.on_answer({c}, in_doubt), ElementsAre(c)) << "an address that DNS omits is not probed";
}

TEST_F(DnsPolicy, GivesAFailedAddressOneMoreChance) {
    EXPECT_THAT(policy.on_answer({b, a}, after_failure), ElementsAre(a, b));
    EXPECT_THAT(policy.on_answer({a, b}, after_failure), ElementsAre(b, a));
}

TEST_F(DnsPolicy, RemembersAFailureAcrossAReconnect) {
    EXPECT_THAT(policy.on_answer({a, b}, after_failure), ElementsAre(a, b));
    EXPECT_THAT(policy.on_answer({a, b}, {discovery_cause::doubt}), IsEmpty());
    EXPECT_THAT(policy.on_answer({a, b}, after_failure), ElementsAre(b, a));
}

TEST_F(DnsPolicy, ForgetsTimeoutsAfterAMove) {
    policy.on_timed_out(c);
    EXPECT_THAT(policy.on_answer({c, b}, after_failure), ElementsAre(b, c));
    policy.on_chosen(b);
    EXPECT_THAT(policy.on_answer({c, a}, after_failure), ElementsAre(c, a));
}

TEST_F(DnsPolicy, ForgetsAFailureAtTheNextPoll) {
    EXPECT_THAT(policy.on_answer({a, b}, after_failure), ElementsAre(a, b));
    EXPECT_THAT(policy.on_answer({a, b}, poll), IsEmpty());
    EXPECT_THAT(policy.on_answer({a, b}, after_failure), ElementsAre(a, b));
}

}  // namespace
}  // namespace tranca::testing
