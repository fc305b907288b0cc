// Tests which master a client chooses when sentinels are stale, hung or replaced, or their addresses are reused.
#include <tranca/managed/detail/topology/sentinel_policy.hpp>

#include "managed/unit/simulated_round.hpp"

namespace tranca::testing {
namespace {

class SentinelPolicy : public ::testing::Test {
protected:
    // Each character of `group` is the ID of a sentinel, starting with the one that answers.
    [[nodiscard]] static sentinel_answer reports(const std::string& master, std::optional<std::uint64_t> epoch,
                                                 const std::string& group = "") {
        sentinel_answer answer{{master, 6379}, epoch, group.substr(0, 1)};
        for (std::size_t i = 1; i < group.size(); ++i)
            answer.peers.push_back(learned_at(group.substr(i, 1)));
        return answer;
    }

    // Returns the chosen master, or the error message.
    std::string run(const std::vector<scripted_source<sentinel_answer>>& script) try {
        const simulated_round<sentinel_answer> round{policy, script};
        duration = round.duration;
        is_disputed = policy.disputes_master(round.queries);
        const auto check_role = [&](const endpoint::address& server) -> std::optional<error> {
            if (server.host != unreachable) return std::nullopt;
            return error{errc::connect_failed, server.host + " is unreachable"};
        };
        return policy.conclude(round.queries, check_role).master.host;
    } catch (const error& failure) {
        return failure.what();
    }

    void start_at_epoch_5() { ASSERT_EQ(run({{a, reports("current", 5, "abc")}}), "current"); }

    const discovery_source a = seed_at("a"), b = seed_at("b"), c = seed_at("c");
    sentinel_policy policy{endpoint::parse("redis-sentinel://:secret@a,b,c/main?sentinel_password=secret")};
    std::string unreachable;
    milliseconds duration{};
    bool is_disputed = false;
};

TEST_F(SentinelPolicy, FastStaleSentinelLosesToSlowOnes) {
    EXPECT_EQ(run({{a, reports("old", 0)}, {b, reports("new", 1), 300ms}, {c}}), "new");
    EXPECT_EQ(duration, 300ms) << "a majority does not wait for the hung sentinel";
}

TEST_F(SentinelPolicy, HighestEpochBeatsTheMajorityAndDoesNotFlapBack) {
    EXPECT_EQ(run({{a, reports("old", 0)}, {b, reports("old", 0)}, {c, reports("new", 1), 20ms}}), "new");
    EXPECT_EQ(run({{a, reports("old", 0)}, {b, reports("old", 0)}, {c, reports("new", 1), 400ms}}), "new");
}

TEST_F(SentinelPolicy, NeverFallsBackToAnOlderEpoch) {
    unreachable = "new";
    EXPECT_THAT(run({{a, reports("old", 0)}, {b, reports("new", 1)}}), HasSubstr("new is unreachable"));
}

TEST_F(SentinelPolicy, CountsVotesIfEpochsAreDenied) {
    EXPECT_EQ(run({{a, reports("old", {})}, {b, reports("new", {})}, {c, reports("new", {}), 300ms}}), "new");
}

TEST_F(SentinelPolicy, StaleMinorityCannotReplaceAWorkingMaster) {
    start_at_epoch_5();
    EXPECT_THAT(run({{a, reports("other", 0)}, {b}, {c}}), HasSubstr("may be out of date"));
    EXPECT_THAT(run({{a, reports("other", 4, "abc")}, {b}, {c}}), HasSubstr("may be out of date"));
}

TEST_F(SentinelPolicy, MinorityWithANewerEpochIsFollowed) {
    start_at_epoch_5();
    EXPECT_EQ(run({{a}, {b}, {c, reports("new", 6, "cab")}}), "new");
}

TEST_F(SentinelPolicy, FollowsARecreatedDeploymentAtEpochZero) {
    start_at_epoch_5();
    EXPECT_EQ(run({{a, reports("new", 0, "xyz"), 200ms}, {learned_at("b"), reports("current", 5, "bac")}}), "new");
    EXPECT_EQ(policy.learned_sources().back().id, "z");
}

TEST_F(SentinelPolicy, UsesLearnedSentinelsOnlyIfTheyStillHaveTheirId) {
    start_at_epoch_5();
    EXPECT_THAT(run({{a}, {learned_at("b"), reports("foreign", 9, "x")}}), HasSubstr("expected sentinel ID"));
    EXPECT_EQ(run({{a}, {learned_at("b"), reports("foreign", 9, "x")}, {learned_at("c"), reports("new", 6, "cab")}}),
              "new");
    EXPECT_EQ(duration, simulated_timeout);
}

TEST_F(SentinelPolicy, IgnoresASeedThatAnotherGroupHasTakenOver) {
    EXPECT_EQ(
        run({{a, reports("foreign", 9, "xyz")}, {b, reports("ours", 1, "bac")}, {c, reports("ours", 1, "cab"), 200ms}}),
        "ours");
    EXPECT_EQ(run({{a, reports("foreign", 9, "xyz")}, {b, reports("ours", 1, "bac")}, {c}}), "ours");
}

TEST_F(SentinelPolicy, ErrorListsEveryAddressWithoutCredentials) {
    EXPECT_THAT(run({{a}, {learned_at("d")}}),
                AllOf(HasSubstr("a:1 (it hangs"), HasSubstr("d:1 (it hangs"), Not(HasSubstr("secret"))));
}

TEST_F(SentinelPolicy, EpochOfAnotherGroupCannotReplaceAWorkingMaster) {
    start_at_epoch_5();
    EXPECT_THAT(run({{a, reports("foreign", 9, "xyz")}, {b}, {c}}), HasSubstr("may be out of date"));
    EXPECT_FALSE(is_disputed);
    EXPECT_EQ(run({{a, reports("foreign", 9, "x")}, {b, reports("current", 5, "bac")}, {c}}), "current");
}

TEST_F(SentinelPolicy, UnreachableSuccessorStillDisputesTheMaster) {
    EXPECT_EQ(run({{a, reports("old", {})}}), "old");
    unreachable = "new";
    EXPECT_THAT(run({{a, reports("new", {})}}), HasSubstr("new is unreachable"));
    EXPECT_TRUE(is_disputed);
}

TEST_F(SentinelPolicy, LearnedSentinelsCorrectAStaleSeed) {
    start_at_epoch_5();
    EXPECT_EQ(run({{a, reports("old", 4, "abc")}, {learned_at("b"), reports("current", 5, "bac")}}), "current");
    policy.begin_round(true);
    EXPECT_EQ(run({{a, reports("current", 5, "abc")}, {learned_at("b"), reports("new", 6, "bac")}}), "new");
}

TEST_F(SentinelPolicy, ForeignSeedDoesNotCaptureTheClientDuringAPause) {
    start_at_epoch_5();
    unreachable = "current";
    EXPECT_EQ(run({{a, reports("foreign", 9, "x")}, {b}, {learned_at("c"), reports("current", 5, "cab")}}), "current");
    for (int round = 1; round < 20; ++round)
        EXPECT_THAT(run({{a, reports("foreign", 9, "x")}, {b}, {c}}), HasSubstr("may be out of date"));
    EXPECT_EQ(run({{a, reports("foreign", 9, "x")}, {b}, {c}}), "foreign") << "the deployment may have been recreated";
}

TEST_F(SentinelPolicy, DoesNotWaitForAnUnusedAddressFamily) {
    auto ipv4 = a, ipv6 = a;
    ipv4.resolved = endpoint::address{"10.0.0.1", 1};
    ipv6.resolved = endpoint::address{"fd00::1", 1};
    EXPECT_EQ(run({{ipv6}, {ipv4, reports("current", 0)}}), "current");
    EXPECT_LT(duration, simulated_timeout);
}

// Sentinels send hello messages to whatever runs at a peer's address, so a foreign sentinel soon lists ours as peers.
TEST_F(SentinelPolicy, TieWithAForeignSeedDoesNotReplaceAPausedMaster) {
    start_at_epoch_5();
    const auto tie = [&] {
        return run({{a, reports("foreign", 5, "xc")}, {b}, {learned_at("c"), reports("current", 5, "cxb")}});
    };
    EXPECT_EQ(tie(), "current");
    unreachable = "current";
    EXPECT_THAT(tie(), HasSubstr("current is unreachable"));
}

TEST_F(SentinelPolicy, ForeignSeedWithoutAnEpochDoesNotReplaceAPausedMaster) {
    start_at_epoch_5();
    unreachable = "current";
    EXPECT_THAT(run({{a, reports("foreign", {}, "x")}, {b}, {c}}), HasSubstr("may be out of date"));
}

}  // namespace
}  // namespace tranca::testing
