// Whom a connection believes if one address stands for all sentinels. sentinel_test.cpp tests the requests around that.
#include <tranca/detail/session/sentinel_session.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

TEST(EpochPolicy, BelievesALowerEpochOnlyIfAMajorityConfirmsIt) {
    constexpr auto believe = epoch_policy::verdict::believe;
    constexpr auto keep = epoch_policy::verdict::keep_master;
    constexpr auto suspend = epoch_policy::verdict::suspend_requests;

    const server_address ours{"a", 6379}, other{"b", 6379}, other_port{"a", 6380};
    const auto lower = [](const server_address& master, std::vector<sentinel_peer> peers, int quorum = 2) {
        return sentinel_answer{master, /*epoch=*/1, quorum, std::move(peers)};
    };
    const sentinel_peer heard{4s}, silent{4'001ms}, being_pinged{1s, 1'001ms, 1ms}, remembered{1s, 1'001ms, 1s};
    const sentinel_answer current{ours, 2};
    const auto in_touch = lower(other, {heard, heard});
    const auto agreeing = lower(ours, {heard, heard});
    const auto cut_off = lower(other, {silent, silent});
    const auto restarted = lower(other, {remembered, remembered});

    struct step {
        milliseconds time;
        sentinel_answer answer;
        epoch_policy::verdict expected;
    };
    const std::map<std::string, std::vector<step>> cases{
        {"a failover", {{0s, {other, 3}, believe}, {1s, current, keep}}},
        {"the same epoch for another master", {{0s, {other, 2}, believe}}},
        {"a lost epoch", {{0s, in_touch, suspend}, {4'999ms, in_touch, suspend}, {5s, in_touch, believe}}},
        {"a lost epoch, and rare requests", {{0s, in_touch, suspend}, {1h, in_touch, believe}}},
        {"a lost epoch, and a later failover",
         {{0s, agreeing, keep}, {5s, agreeing, believe}, {6s, in_touch, believe}}},
        {"a failover while confirming", {{0s, agreeing, keep}, {1s, in_touch, suspend}, {5s, in_touch, believe}}},
        {"a stale answer while suspended", {{0s, in_touch, suspend}, {1s, lower(ours, {silent, silent}), suspend}}},
        {"another port", {{0s, lower(other_port, {heard, heard}), suspend}}},
        {"a stale sentinel", {{0s, cut_off, keep}, {1h, cut_off, keep}}},
        {"a sentinel that has just been cut off", {{0s, in_touch, suspend}, {5s, cut_off, keep}}},
        {"a stale sentinel that keeps restarting", {{0s, restarted, keep}, {1h, restarted, keep}}},
        {"an interrupted majority", {{0s, in_touch, suspend}, {1s, cut_off, suspend}, {5s, in_touch, believe}}},
        {"a majority that returns", {{0s, in_touch, suspend}, {5s, cut_off, keep}, {6s, in_touch, suspend}}},
        {"a higher epoch that returns", {{0s, in_touch, suspend}, {1s, current, believe}, {5s, in_touch, suspend}}},
        {"two of three", {{0s, lower(other, {being_pinged, silent}), suspend}}},
        {"two of four", {{0s, lower(other, {heard, silent, silent}), keep}}},
        {"a majority below the quorum", {{0s, lower(other, {heard, silent}, 3), keep}}},
        {"a fresh sentinel without peers", {{0s, lower(other, {}), keep}}},
        {"the only sentinel", {{0s, lower(other, {}, 1), suspend}, {5s, lower(other, {}, 1), believe}}},
        {"an ACL that hides the peers", {{0s, {other, 1, 1}, keep}, {1h, {other, 1, 1}, keep}}},
    };
    for (const auto& [name, steps] : cases) {
        epoch_policy policy;
        EXPECT_EQ(policy.on_answer(current, {}), believe);
        policy.on_believed(current);
        for (const auto& each : steps) {
            const auto verdict = policy.on_answer(each.answer, clock::time_point{each.time});
            EXPECT_EQ(verdict, each.expected) << name << ", at " << each.time.count() << " ms";
            if (verdict == believe) policy.on_believed(each.answer);
        }
    }
}

}  // namespace
}  // namespace tranca::testing
