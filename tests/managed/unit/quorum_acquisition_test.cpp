// Tests the state machine of a Redlock acquisition without servers, threads or a clock.
#include <tranca/managed/detail/protocol/fence_proposer.hpp>
#include <tranca/managed/detail/protocol/quorum_acquisition.hpp>

namespace tranca::testing {
namespace {

class QuorumAcquisition : public ::testing::Test {
protected:
    using kind = quorum_step::kind;
    using indexes = std::vector<std::size_t>;

    // Takes a letter per master: G granted, g granted but the fencing token was too small, B busy, O busy after
    // overtaking a release, ? no usable reply, - not queried.
    static std::vector<quorum_vote> votes(std::string_view letters) {
        using enum quorum_vote::kind;
        const std::map<char, quorum_vote::kind> types{{'G', granted}, {'g', granted}, {'B', busy},
                                                      {'O', busy},    {'?', unknown}, {'-', not_sent}};
        std::vector<quorum_vote> result;
        for (const char letter : letters)
            result.push_back({types.at(letter), letter == 'G', letter == 'O', {.will_be_notified = true}});
        return result;
    }

    [[nodiscard]] quorum_acquisition waiting_for(milliseconds wait, std::size_t masters = 3) const {
        return {{masters, 10s, 40ms, 300ms, deadline_after(wait, start), 0.5}, start};
    }

    // Returns a waiter to which the lock on master 0, the first of three in rank order, was handed over at `start`.
    [[nodiscard]] quorum_acquisition next_waiter() const {
        auto machine = waiting_for(1h);
        EXPECT_EQ(machine.on_ranks(std::vector{"a"s, "b"s, "c"s}, votes("BBB"), start).master, 0U);
        EXPECT_EQ(machine.on_queue_result(queue_result::handed_over, start).type, kind::try_all);
        return machine;
    }

    const clock::time_point start{1'000h};
    const error no_reply{errc::timeout, "no reply", effect::in_doubt};
};

TEST_F(QuorumAcquisition, SkipsTheFirstAttemptOnlyForAWaitUnderContention) {
    EXPECT_TRUE(waiting_for(1s).start(false).is_plain);
    EXPECT_EQ(waiting_for(0s).start(true).type, kind::try_all);
    EXPECT_EQ(waiting_for(1s).start(true).type, kind::rank_masters);
}

TEST_F(QuorumAcquisition, CountsTheVotes) {
    const std::vector<std::tuple<std::string, milliseconds, kind>> table{
        {"G", 0s, kind::acquired},      {"GG?", 0s, kind::acquired},    {"GBGBG", 0s, kind::acquired},
        {"Ggg", 0s, kind::raise_fence}, {"GgB", 0s, kind::raise_fence}, {"GGg", 0s, kind::acquired},
        {"GGBB", 0s, kind::busy},       {"GB?", 0s, kind::busy},        {"GBB", 1s, kind::rank_masters},
        {"GOB", 0s, kind::try_all},     {"GGO", 0s, kind::acquired}};
    for (const auto& [letters, wait, expected] : table) {
        const auto next = waiting_for(wait, letters.size()).on_attempt(no_reply, votes(letters), start);
        EXPECT_EQ(next.type, expected) << letters;
        EXPECT_FALSE(next.is_plain) << letters;
    }
}

TEST_F(QuorumAcquisition, FailsWithoutRepliesFromAMajority) {
    for (const std::string letters : {"?", "?G?", "?B?", "?G?G"}) {
        auto machine = waiting_for(1s, letters.size());
        EXPECT_TRUE(fails_with(errc::timeout, [&] { return machine.on_attempt(no_reply, votes(letters), start); }))
            << letters;
    }
}

TEST_F(QuorumAcquisition, RepeatsAnOvertakingAttemptOnlyAFewTimes) {
    auto machine = waiting_for(0s);
    for (unsigned i = 0; i < max_overtakings; ++i)
        EXPECT_EQ(machine.on_attempt({}, votes("OOO"), start).type, kind::try_all);
    EXPECT_EQ(machine.on_attempt({}, votes("OOO"), start).type, kind::busy);
}

TEST_F(QuorumAcquisition, QueuesOnTheBusyMasterWithTheLowestRankAndReleasesTheOthers) {
    struct row {
        std::string letters;
        std::vector<std::string> ranks;
        kind expected;
        indexes released;
        milliseconds wait;
    };
    const std::vector<row> table{{"BBB", {"c", "a", "b"}, kind::wait_in_queue, {0, 2}, 250ms},
                                 {"BGB", {"c", "a", "b"}, kind::wait_in_queue, {0, 1}, 250ms},
                                 {"B?G", {"c", "a", "b"}, kind::wait_in_queue, {1, 2}, 250ms},
                                 {"---", {"c", "", "b"}, kind::wait_in_queue, {0, 1}, 250ms},
                                 {"BG?", {"", "a", "b"}, kind::pause, {0, 1, 2}, 15ms}};
    for (const auto& each : table) {
        SCOPED_TRACE(each.letters);
        const auto next = waiting_for(1h).on_ranks(each.ranks, votes(each.letters), start);
        EXPECT_EQ(next.type, each.expected);
        EXPECT_EQ(next.release, each.released);
        EXPECT_EQ(next.until, start + each.wait);
    }
}

TEST_F(QuorumAcquisition, BecomesFirstInLineOnlyThroughAHandOver) {
    const std::vector<std::tuple<queue_result, kind, kind>> table{
        {queue_result::handed_over, kind::try_all, kind::collect_votes},
        {queue_result::was_free, kind::try_all, kind::rank_masters},
        {queue_result::still_busy, kind::try_all, kind::rank_masters},
        {queue_result::failed, kind::pause, kind::rank_masters}};
    for (const auto& [result, first, after_a_minority] : table) {
        auto machine = waiting_for(1h);
        EXPECT_EQ(machine.on_queue_result(result, start).type, first);
        EXPECT_EQ(machine.on_attempt({}, votes("GBB"), start).type, after_a_minority);
    }
}

TEST_F(QuorumAcquisition, KeepsAMinorityLongerIfItHasTheFirstMaster) {
    struct row {
        std::string letters;
        milliseconds now;
        indexes released;
        milliseconds until;
    };
    const std::vector<row> table{{"GBB", 0ms, {}, 80ms},    {"BGB", 0ms, {}, 10ms},       {"?GB", 20ms, {}, 80ms},
                                 {"BGB", 20ms, {1}, 270ms}, {"G?B", 80ms, {0, 1}, 330ms}, {"BBB", 60s, {}, 63s}};
    for (const auto& each : table) {
        SCOPED_TRACE(each.letters);
        const auto next = next_waiter().on_all_votes(votes(each.letters), start + each.now);
        EXPECT_EQ(next.release, each.released);
        EXPECT_EQ(next.until, start + each.until);
    }
}

TEST_F(QuorumAcquisition, BacksOffAndWidensItsTimeoutAfterFailures) {
    auto machine = waiting_for(1h);
    const std::vector<std::pair<milliseconds, milliseconds>> table{
        {20ms, 80ms}, {20ms, 160ms}, {20ms, 300ms}, {40ms, 300ms}, {80ms, 300ms}};
    for (const auto& [pause, timeout] : table) {
        const auto next = machine.on_failure(no_reply, true, start);
        EXPECT_EQ(next.until, start + pause);
        EXPECT_THAT(next.release, ElementsAre(0, 1, 2));
        EXPECT_EQ(machine.reply_timeout(start), timeout);
    }
    EXPECT_EQ(machine.reply_timeout(start + 1h), 40ms);
    EXPECT_TRUE(error_of([&] { return machine.on_failure({errc::loading, ""}, true, start + 1h); }).in_doubt());
}

TEST_F(QuorumAcquisition, ProposesIncreasingFencingTokensDespiteClockJumps) {
    const std::chrono::system_clock::time_point date{500'000h};
    fence_proposer fences;
    const auto first = fences.next(date, start);
    EXPECT_GT(fences.next(date - 1h, start), first);
    fences.learn(2 * first, start);
    EXPECT_GT(fences.next(date, start), 2 * first);
}

}  // namespace
}  // namespace tranca::testing
