// Tests which slot map a client chooses when Cluster nodes are stale, hung or replaced, or their addresses are reused.
#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/topology/cluster_policy.hpp>

#include "managed/unit/simulated_round.hpp"

namespace tranca::testing {
namespace {

class ClusterPolicy : public ::testing::Test {
protected:
    ClusterPolicy() { EXPECT_EQ(run({{a, shard("ab", "12")}}), "a"); }

    // Builds an answer with one master and its replicas. Each character stands for one host or node ID.
    [[nodiscard]] static cluster_answer shard(std::string_view hosts, std::string_view ids, bool is_down = false) {
        auto bytes = fmt::format("*1\r\n*{}\r\n:0\r\n:16383\r\n", 2 + hosts.size());
        for (std::size_t i = 0; i < hosts.size(); ++i)
            bytes += fmt::format("*3\r\n$1\r\n{}\r\n:1\r\n$1\r\n{}\r\n", hosts[i], ids[i]);
        return {slot_map::read(parse_reply(bytes), {}), is_down};
    }

    // Returns one of the addresses to which the DNS name of a seed resolves.
    [[nodiscard]] static discovery_source resolved_seed(const char* host) {
        return {.name = {"nodes", 1}, .resolved = endpoint::address{host, 1}, .is_seed = true};
    }

    [[nodiscard]] static scripted_source<cluster_answer> failing(const discovery_source& node, errc reason) {
        return {.source = node, .failure = error{reason, "it fails"}};
    }

    // Returns the chosen master, or the error message.
    std::string run(const std::vector<scripted_source<cluster_answer>>& script) try {
        const simulated_round<cluster_answer> round{policy, script};
        duration = round.duration;
        queries_sent = std::ranges::count_if(round.queries, &query_state::is_sent);
        return policy.conclude(round.queries).masters().front().host;
    } catch (const error& failure) {
        return failure.what();
    }

    // Runs a round after a delay. The seed leads to another Cluster, and the other known node fails.
    std::string run_with_reused_seed(milliseconds delay, errc reason = errc::timeout) {
        policy.begin_round({}, now += delay);
        return run({{a, shard("xa", "89")}, failing(b, reason)});
    }

    // Repeats that round every second, and returns whether the client rejects the other Cluster each time.
    [[nodiscard]] bool stays_during_outage(std::chrono::seconds length, errc reason = errc::timeout) {
        for (auto elapsed = 0s; elapsed <= length; ++elapsed)
            if (run_with_reused_seed(1s, reason).find("another Cluster") == std::string::npos) return false;
        return true;
    }

    const discovery_source a = seed_at("a"), b = learned_at("b");
    cluster_policy policy{endpoint::parse("redis-cluster://a:1")};
    clock::time_point now{};
    milliseconds duration{};
    std::ptrdiff_t queries_sent = 0;
};

TEST_F(ClusterPolicy, QueriesOnlyOneNodeIfItIsHealthy) {
    EXPECT_EQ(run({{b, shard("ba", "21")}, {a, shard("ab", "12")}}), "a");
    EXPECT_EQ(queries_sent, 1);
}

TEST_F(ClusterPolicy, DoesNotWaitForAHungSeed) {
    EXPECT_EQ(run({{a}, {b, shard("b", "2")}}), "b");
    EXPECT_EQ(duration, hedge_delay + 1ms);
}

TEST_F(ClusterPolicy, RejectsAnotherClusterAtALearnedAddress) {
    EXPECT_THAT(run({{a}, {b, shard("bx", "89")}}),
                AllOf(HasSubstr("a:1 (it hangs"), HasSubstr("b:1 (it belongs to another")));
}

TEST_F(ClusterPolicy, PrefersKnownNodesToAReusedSeedAddress) {
    EXPECT_EQ(run({{a, shard("xa", "89")}, {b, shard("b", "2"), 400ms}}), "b");
}

TEST_F(ClusterPolicy, FollowsARecreatedClusterOnlyAfterALongOutage) {
    for (const auto reason : {errc::connect_failed, errc::timeout, errc::connection_lost, errc::tls_failed,
                              errc::authentication, errc::no_permission}) {
        SCOPED_TRACE(make_error_code(reason).message());
        ASSERT_TRUE(stays_during_outage(14s, reason));
        ASSERT_THAT(run_with_reused_seed(999ms, reason), HasSubstr("another Cluster"));
        ASSERT_EQ(run_with_reused_seed(1ms, reason), "x");
        ASSERT_EQ(run({{a, shard("ab", "12")}}), "a");
    }
}

TEST_F(ClusterPolicy, IdleTimeBetweenTwoShortOutagesIsNotALongOutage) {
    ASSERT_TRUE(stays_during_outage(5s));
    now += 1h;
    EXPECT_TRUE(stays_during_outage(5s));
}

TEST_F(ClusterPolicy, RarelyUsedClientFollowsARecreatedClusterInTheSixthRound) {
    for (int round = 1; round < 6; ++round)
        ASSERT_THAT(run_with_reused_seed(1h), HasSubstr("another Cluster"));
    EXPECT_EQ(run_with_reused_seed(1h), "x");
}

TEST_F(ClusterPolicy, FollowsARecreatedClusterAtOnceIfItHasEveryOldAddress) {
    EXPECT_EQ(run({{a, shard("xab", "789")}, {b, shard("xab", "789")}}), "x");
}

TEST_F(ClusterPolicy, OutageOfThePreviousClusterDoesNotCountAgainstTheNewOne) {
    ASSERT_TRUE(stays_during_outage(14s));
    ASSERT_EQ(run_with_reused_seed(1s), "x");
    EXPECT_THAT(run({{a, shard("za", "56")}, {learned_at("x")}}), HasSubstr("another Cluster"));
}

TEST_F(ClusterPolicy, OverloadedNodeRestartsTheWaitBeforeAMove) {
    ASSERT_TRUE(stays_during_outage(14s));
    for (const auto overload : {errc::max_clients, errc::busy_script, errc::loading, errc::no_resources}) {
        SCOPED_TRACE(make_error_code(overload).message());
        ASSERT_THAT(run_with_reused_seed(1s, overload), HasSubstr("another Cluster"));
        ASSERT_TRUE(stays_during_outage(14s));
    }
}

TEST_F(ClusterPolicy, RecoveredNodeRestartsTheWaitBeforeAMove) {
    ASSERT_TRUE(stays_during_outage(14s));
    ASSERT_EQ(run({{a, shard("xa", "89")}, {b, shard("b", "2")}}), "b");
    EXPECT_TRUE(stays_during_outage(14s));
}

TEST_F(ClusterPolicy, RoundsWithoutAnyAnswerPauseTheWaitBeforeAMove) {
    ASSERT_TRUE(stays_during_outage(13s));
    for (int round = 0; round < 20; ++round) {
        policy.begin_round({}, now += 1s);
        ASSERT_THAT(run({{a}, {b}}), HasSubstr("a:1 (it hangs"));
    }
    EXPECT_THAT(run_with_reused_seed(1s), HasSubstr("another Cluster"));
    EXPECT_EQ(run_with_reused_seed(1s), "x");
}

TEST_F(ClusterPolicy, FollowsASeedNameWhileTheOldClusterStillRuns) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {b, shard("ab", "12")}}), "x");
}

TEST_F(ClusterPolicy, ToleratesInconsistentNodeIds) {
    EXPECT_EQ(run({{a, shard("ab", "89")}, {b}}), "a");
    EXPECT_EQ(queries_sent, 1);
}

TEST_F(ClusterPolicy, PrefersMajorityToPartitionedNode) {
    EXPECT_EQ(run({{a, shard("ab", "12", true)}, {b, shard("b", "2"), 400ms}}), "b");
}

TEST_F(ClusterPolicy, KeepsQueryingFailedMasterLast) {
    policy.begin_round({a.name}, {});
    EXPECT_EQ(run({{a, shard("ab", "12")}, {b, shard("b", "2")}}), "b");
    policy.begin_round({}, clock::time_point{5s});
    EXPECT_EQ(run({{a, shard("ab", "12")}, {b, shard("b", "2")}}), "b");
}

TEST_F(ClusterPolicy, FailoverDoesNotLeadToAnotherClusterAtAReusedSeed) {
    EXPECT_EQ(run({{a, shard("xa", "89")}, {b, shard("b", "2", true)}}), "b");
}

TEST_F(ClusterPolicy, OneStaleDnsRecordDoesNotLeadToAnotherCluster) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {a}, {seed_at("c")}, {b, shard("b", "2"), 499ms}}), "b");
}

TEST_F(ClusterPolicy, FollowsASeedNameOfWhichOneAddressHangs) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {resolved_seed("y")}, {b, shard("ab", "12")}}), "x");
}

TEST_F(ClusterPolicy, PausedNodeBehindTheSeedNameIsNotADnsChange) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {resolved_seed("a")}, {b, shard("ab", "12")}}), "a");
}

// With host names or an address map, the addresses behind the seed name do not appear in the slot map.
TEST_F(ClusterPolicy, PausedNodeThatAnnouncesAnotherAddressIsNotADnsChange) {
    const auto reused = resolved_seed("10.0.0.1"), paused = resolved_seed("10.0.0.2");
    ASSERT_EQ(run({{reused, shard("ab", "12")}, {paused, shard("ab", "12")}}), "a");
    EXPECT_EQ(run({{reused, shard("xy", "89")}, {paused}, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, PausedNodeIsNotADnsChangeAfterItsFailover) {
    for (int round = 0; round < 10; ++round)
        EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {resolved_seed("a")}, {b, shard("b", "2")}}), "b");
}

TEST_F(ClusterPolicy, CrashedNodeBehindTheSeedNameIsNotADnsChange) {
    const auto crashed = failing(resolved_seed("a"), errc::connect_failed);
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, crashed, {b, shard("b", "2")}}), "b");
}

TEST_F(ClusterPolicy, SeedNameThatStopsResolvingIsNotADnsChange) {
    const auto missing =
        failing({.name = {"second", 1}, .is_seed = true, .needs_resolving = true}, errc::connect_failed);
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, missing, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, NodeRestartingAtANewAddressIsNotADnsChange) {
    const auto starting = failing(resolved_seed("10.0.0.3"), errc::connect_failed);
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, starting, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, AddressListedByBothClustersIsNotADnsChange) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xa", "89")}, {resolved_seed("a")}, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, CrashedNodeWithAnIpv6AddressIsNotADnsChange) {
    const auto crashed = failing(resolved_seed("fd00::1"), errc::connect_failed);
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, crashed, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, LiteralSeedAddressDoesNotCountTowardADnsChange) {
    EXPECT_EQ(run({{resolved_seed("x"), shard("xy", "89")}, {seed_at("y")}, {b, shard("ab", "12")}}), "a");
}

TEST_F(ClusterPolicy, AddressesReusedByDifferentClustersAreNotADnsChange) {
    EXPECT_EQ(
        run({{resolved_seed("x"), shard("x", "8")}, {resolved_seed("y"), shard("y", "9")}, {b, shard("ab", "12")}}),
        "a");
}

TEST_F(ClusterPolicy, FollowsTheClusterWithMostOfTheSeedAddresses) {
    EXPECT_EQ(run({{resolved_seed("z"), shard("z", "7")},
                   {resolved_seed("x"), shard("xy", "89")},
                   {resolved_seed("y"), shard("xy", "89")},
                   {b, shard("ab", "12")}}),
              "x");
}

}  // namespace
}  // namespace tranca::testing
