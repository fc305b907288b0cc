// The checkers: each finds a violation that was made up for it, and nothing in the same history without it.
#include "verify/faults/checker.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

// Histories written by hand, in milliseconds.
struct reply_to_acquire {
    std::uint64_t fence{0};
    instant until{1'000};
    std::vector<std::int64_t> permits{};
    bool shared{false};
    std::int64_t wait{1'000};
    phase outcome{phase::ok};
    std::int64_t process{1};
    std::int64_t lease{400};
    std::int64_t wall{0};
};

history two_records(op what, const std::string& attempt, instant asked, instant replied, phase outcome) {
    record first{.time = asked * per_ms,
                 .process = 1,
                 .operation = what,
                 .phase = phase::invoked,
                 .lock = "lock",
                 .attempt = attempt};
    record last = first;
    last.time = replied * per_ms;
    last.phase = outcome;
    return {first, last};
}

history acquire(const std::string& attempt, instant asked, instant replied, const reply_to_acquire& how = {}) {
    auto lines = two_records(op::acquire, attempt, asked, replied, how.outcome);
    for (auto& line : lines) {
        line.process = how.process;
        line.shared = how.shared;
        line.wait = how.wait;
        line.lease = how.lease;
    }
    auto& last = lines.back();
    if (how.outcome == phase::failed) last.why = "busy";
    last.fence = how.fence;
    last.permits = how.permits;
    last.valid_until = how.until * per_ms;
    last.wall = how.wall;
    return lines;
}
history without_reply(const std::string& attempt, instant asked, const reply_to_acquire& how = {}) {
    return {acquire(attempt, asked, asked, how).front()};
}
history busy(const std::string& attempt, instant asked, instant replied) {
    return acquire(attempt, asked, replied, {.wait = 0, .outcome = phase::failed});
}
history release(const std::string& attempt, instant asked, instant replied, phase how = phase::ok) {
    return two_records(op::release, attempt, asked, replied, how);
}
history extend(const std::string& attempt, instant asked, instant replied, instant until, phase how = phase::ok) {
    auto lines = two_records(op::extend, attempt, asked, replied, how);
    lines.back().valid_until = until * per_ms;
    return lines;
}
history valid(const std::string& attempt, instant at, instant until = 0) {
    return {{.time = at * per_ms,
             .operation = op::check,
             .lock = "lock",
             .attempt = attempt,
             .valid_until = until * per_ms}};
}
history access(const std::string& attempt, instant at, bool writes, std::uint64_t fence, std::int64_t value,
               phase how = phase::ok) {
    return {{.time = at * per_ms,
             .operation = op::access,
             .phase = how,
             .lock = "lock",
             .attempt = attempt,
             .fence = fence,
             .writes = writes,
             .value = value}};
}
constexpr bool reads = false, writes = true;
history fault(const std::string& kind, instant at, std::int64_t target = 0, instant length = 0) {
    return {{.time = at * per_ms, .attempt = kind, .value = length * per_ms, .target = target}};
}

history joined(const auto&... parts) {
    history lines;
    (lines.insert(lines.end(), parts.begin(), parts.end()), ...);
    std::ranges::stable_sort(lines, {}, &record::time);
    return lines;
}

struct example {
    std::string checker;
    std::string name;
    history all;
    rules by;
    bool is_wrong;
};
example finds(const char* checker, const char* name, const history& all, const rules& by = {}) {
    return {checker, name, all, by, true};
}
example accepts(const char* checker, const char* name, const history& all, const rules& by = {}) {
    return {checker, name, all, by, false};
}

class Checker : public ::testing::TestWithParam<example> {};

TEST_P(Checker, FindsWhatIsWrongAndNothingElse) {
    const auto& one = GetParam();
    const auto found = check(one.all, one.by, one.checker);
    EXPECT_EQ(!found.empty(), one.is_wrong) << ::testing::PrintToString(found);
}

// Two take turns, write a register, extend, and ask their guards; one is killed, one is stopped and comes back too
// late.
const auto clean = joined(acquire("a", 0, 1, {.fence = 10, .until = 360}), access("a", 2, reads, 10, 0),
                          extend("a", 10, 11, 370), valid("a", 30), access("a", 31, writes, 10, 1),
                          release("a", 50, 51), acquire("b", 1, 52, {.fence = 20, .until = 410}),
                          access("b", 60, reads, 20, 1), valid("b", 61), access("b", 62, writes, 20, 2),
                          release("b", 70, 71), acquire("killed", 60, 72, {.fence = 30, .until = 430, .process = 3}),
                          fault("kill", 80, 3), acquire("d", 79, 475, {.fence = 40, .until = 835}),
                          release("d", 500, 501), acquire("busy", 480, 500, {.wait = 20, .outcome = phase::failed}),
                          acquire("late", 510, 511, {.fence = 50, .until = 870, .process = 5}), fault("stop", 515, 5),
                          acquire("e", 600, 930, {.fence = 60, .until = 1'290}), access("e", 931, reads, 60, 2),
                          fault("continue", 1'000, 5), access("late", 1'001, writes, 50, 3, phase::failed),
                          release("late", 1'002, 1'003, phase::failed), release("e", 1'004, 1'005));

const auto next = acquire("b", 50, 100, {.fence = 2});
const auto reader = acquire("r", 0, 1, {.fence = 9, .shared = true});
const auto idle =
    joined(acquire("a", 0, 1), release("a", 10, 11), acquire("b", 5, 600, {.fence = 2}));  // from 11 to 600
const auto late = acquire("a", 0, 700, {.wait = 100, .outcome = phase::failed});
const rules search{.search = true};
const rules search_resends{.search = true, .resends = true};

// For P1 to P5, with the default limits: a ttl of 900 ms, and 1 s of delay for a waiter.
const rules promises{.promises = promise_limits{}};

history of_attempt(op operation, phase outcome, const std::string& attempt, instant at) {
    return {{.time = at * per_ms, .operation = operation, .phase = outcome, .lock = "lock", .attempt = attempt}};
}
history loss(const std::string& attempt, instant at) { return of_attempt(op::loss, phase::invoked, attempt, at); }
history not_reported(const std::string& attempt, instant at) {
    return of_attempt(op::loss, phase::failed, attempt, at);
}
history promised(history lines, instant until) {
    lines.back().promised_until = until * per_ms;
    return lines;
}
history sick(std::int64_t process, instant from, instant to, std::int64_t thread = 0) {
    auto lines = joined(fault("sick", from, process), fault("cured", to, process));
    lines.front().thread = lines.back().thread = thread;
    return lines;
}
history outage(instant from, instant to) { return joined(fault("outage", from), fault("restored", to)); }
history owned(const std::string& token, instant from, instant to) {
    history samples;
    for (auto at = from; at <= to; at += 100)
        samples.push_back({.time = at * per_ms, .operation = op::owner, .lock = "lock", .attempt = token, .target = 1});
    return samples;
}
history holds_in_turn(instant from, instant to, instant length) {
    history lines;
    for (auto at = from; at < to; at += length)
        lines =
            joined(lines, acquire(std::to_string(at), at, at), release(std::to_string(at), at + length, at + length));
    return lines;
}
history throwing(const std::string& attempt, instant asked, instant replied) {
    auto lines = acquire(attempt, asked, replied, {.outcome = phase::failed});
    lines.back().why = "no reply in time";
    return lines;
}
history script(std::int64_t commands) { return {{.time = 1, .operation = op::script, .value = commands}}; }

const auto lost_early = joined(promised(acquire("a", 0, 1), 5'000), loss("a", 2'000));
const auto reported_late = joined(acquire("a", 0, 1), loss("a", 1'000), not_reported("a", 1'600));
const auto long_hold = joined(acquire("a", 0, 1), release("a", 2'500, 2'501));
const auto slow_rival = joined(acquire("slow", 0, 9'000, {.outcome = phase::failed, .process = 2}), sick(2, 0, 9'000));

const std::vector<example> examples{
    accepts("", "EverythingInOrder", clean),
    // C1 to C3: what they must accept is in the cells of the programme that are safe.
    finds("C1", "TwoHolders", joined(acquire("a", 0, 1, {.until = 300}), release("a", 101, 102), next)),
    finds("C1", "Extended", joined(acquire("a", 0, 1, {.until = 60}), extend("a", 30, 31, 130), next)),
    finds("C1", "RenewedInTheBackground", joined(acquire("a", 0, 1, {.until = 60}), valid("a", 50, 130), next)),
    finds("C1", "WriterBesideReader", joined(reader, acquire("w", 5, 6))),
    finds("C2", "OneMoreThanTheLimit",
          joined(acquire("a", 0, 1, {.permits = {0, 1}}), acquire("b", 2, 3, {.permits = {2}})), {.limit = 2}),
    finds("C2", "OneNumberTwice", joined(acquire("a", 0, 1, {.permits = {0}}), acquire("b", 2, 3, {.permits = {0}})),
          {.limit = 5}),
    finds("C3", "SmallerFenceLater", joined(acquire("a", 0, 1, {.fence = 9}), acquire("b", 2, 3, {.fence = 8}))),
    finds("C3", "OneFenceTwice", joined(acquire("a", 0, 5, {.fence = 9}), acquire("b", 2, 6, {.fence = 9}))),
    // C4: 5 s after the beginning of 2012, read 1.1 s earlier
    finds("C4", "FenceAheadOfTheClock",
          joined(acquire("a", 0, 1, {.fence = 5'000 * 4'096, .wall = 1'325'376'003'900'000}))),
    accepts("C4", "FenceNearTheClock",
            joined(acquire("a", 0, 1, {.fence = 5'000 * 4'096, .wall = 1'325'376'003'900'000})), {.ahead = 1'100ms}),
    // C5
    finds("C5", "LateReadAccepted", joined(access("b", 1, reads, 9, 0), access("a", 2, reads, 8, 0))),
    accepts("no_lost_updates", "LateReadLosesNoUpdate",
            joined(access("b", 1, writes, 9, 1), access("a", 2, reads, 8, 1))),
    finds("no_lost_updates", "UpdateLost", joined(access("a", 1, writes, 8, 1), access("b", 2, writes, 9, 1))),
    finds("C5", "RefusedWithoutReason",
          joined(access("a", 1, writes, 8, 1), access("b", 2, writes, 9, 2, phase::failed))),
    finds("C5", "HolderRefused",
          joined(acquire("a", 0, 1, {.fence = 8}), access("b", 2, reads, 9, 0),
                 access("a", 3, writes, 8, 1, phase::failed))),
    // C6
    finds("C6", "LateReturn", joined(late), {.lateness = 500ms, .idle = 10s}),
    accepts("C6", "ReturnInTime", joined(late), {.lateness = 700ms, .idle = 10s}),
    accepts("C6", "LateReturnOfAStoppedProcess", joined(late, fault("stop", 50, 1), fault("continue", 300, 1)),
            {.lateness = 400ms, .idle = 10s}),
    finds("C6", "NoReturn", joined(without_reply("a", 0, {.wait = 100}), fault("cut", 2'000))),
    accepts("C6", "NoReturnOfAKilledProcess",
            joined(without_reply("a", 0, {.wait = 100}), fault("kill", 50, 1), fault("cut", 2'000))),
    finds("C6", "FreeWhileOneWaits", joined(idle), {.idle = 500ms}),
    accepts("C6", "FreeForAMoment", joined(idle), {.idle = 600ms}),
    accepts("C6", "FreeOnAMachineThatStoodStill", joined(idle, fault("stall", 50, 0, 300)), {.idle = 290ms}),
    finds("C6", "FreeForLongerThanTheMachineStoodStill", joined(idle, fault("stall", 50, 0, 300)), {.idle = 250ms}),
    accepts("C6", "PerhapsHeldByAKilledProcess",
            joined(idle, without_reply("x", 2, {.process = 9, .lease = 600}), fault("kill", 12, 9)), {.idle = 300ms}),
    finds("C6", "OnePermitFreeWhileOneWaits",
          joined(acquire("a", 0, 1, {.permits = {0}}), acquire("c", 0, 1, {.permits = {1}}), release("a", 10, 11),
                 acquire("b", 5, 700, {.permits = {0}})),
          {.limit = 2}),
    // C7
    finds("C7", "ReleaseOfWhatAnotherHolds",
          joined(acquire("a", 0, 1, {.fence = 1, .until = 20}), acquire("b", 30, 31, {.fence = 2}),
                 release("a", 40, 41))),
    finds("C7", "GuardOfWhatAnotherHolds",
          joined(acquire("a", 0, 1, {.fence = 1, .until = 20}), acquire("b", 30, 31, {.fence = 2}), valid("a", 40))),
    finds("C7", "ExtensionOfAnExpiredLease", joined(acquire("a", 0, 1, {.until = 20}), extend("a", 30, 31, 90))),
    // C8
    finds("C8", "LeftOver", {{.operation = op::leftover, .why = "lock:thing"}}),
    // C9
    accepts("C9", "GrantWithoutReply", joined(acquire("lost", 0, 5, {.outcome = phase::unknown}), busy("b", 6, 7)),
            search),
    accepts("C9", "NoGrantWithoutReply",
            joined(acquire("lost", 0, 5, {.outcome = phase::unknown}), acquire("b", 6, 7, {.fence = 2})), search),
    finds("C9", "BusyWithoutAHolder", joined(busy("b", 6, 7)), search),
    finds("C9", "TwoGrantsWithoutARelease", joined(acquire("a", 0, 1, {.fence = 1}), acquire("b", 2, 3, {.fence = 2})),
          search),
    accepts("C9", "TwoGrantsOfTwoPermits",
            joined(acquire("a", 0, 1, {.permits = {0}}), acquire("b", 2, 3, {.permits = {1}})),
            {.limit = 2, .search = true}),
    finds("C9", "FenceThatShrinks",
          joined(acquire("a", 0, 1, {.fence = 5}), release("a", 2, 3), acquire("b", 4, 5, {.fence = 4})), search),
    accepts("C9", "OperationsThatOverlap",
            joined(acquire("a", 0, 5, {.fence = 1}), release("a", 6, 20), busy("b", 7, 8),
                   acquire("c", 9, 10, {.fence = 2})),
            search),
    finds("C9", "ReleaseThatFoundNothing", joined(acquire("a", 0, 1), release("a", 2, 3, phase::failed)), search),
    accepts("C9", "ReleaseThatFoundNothingAfterItsLease",
            joined(acquire("a", 0, 1), release("a", 410, 411, phase::failed)), search),
    accepts("C9", "ReleaseThatWasSentTwice",
            joined(acquire("a", 0, 1), release("a", 2, 3, phase::failed), acquire("b", 4, 5)), search_resends),
    accepts("C9", "GrantTakenBackBeforeBusy",
            joined(busy("a", 0, 9), busy("b", 1, 2), acquire("c", 3, 4), release("c", 12, 13)), search_resends),
    accepts("C9", "GrantTakenBackBeforeAnother",
            joined(acquire("a", 0, 9, {.fence = 5}), busy("b", 1, 2), acquire("c", 3, 4, {.fence = 2}),
                   release("c", 5, 6), release("a", 10, 11)),
            search_resends),
    finds("C9", "TwoGrantsAfterOneTakenBack",
          joined(busy("a", 0, 1), acquire("c", 3, 4, {.fence = 2}), acquire("b", 5, 6, {.fence = 3})), search_resends),
    finds("P1", "HealthyHolderLosesItsLease", lost_early, promises),
    finds("P1", "LossBesideASickProcess", joined(lost_early, sick(2, 0, 3'000)), promises),
    finds("P1", "LossBesideASickThread", joined(lost_early, sick(1, 0, 3'000, 7)), promises),
    finds("P1", "LossDuringAnOutage", joined(lost_early, outage(500, 3'000)), promises),
    accepts("P1", "SickHolderLosesItsLease", joined(lost_early, sick(1, 500, 1'900)), promises),
    finds("P1", "LossByALateRestart", joined(lost_early, fault("restart", 1'800)), promises),
    accepts("P1", "LossByARestartJustAfterTheGrant",
            joined(promised(acquire("a", 0, 1), 5'000), fault("restart", 20), loss("a", 400)), promises),
    accepts("P1", "LossAfterMaxHold", joined(promised(acquire("a", 0, 1), 1'500), loss("a", 2'000)), promises),
    accepts("P1", "LossOnAStalledMachine", joined(lost_early, fault("stall", 1'700, 0, 250)), promises),
    finds("P2", "LateLost", reported_late, promises),
    finds("P2", "LateLostOfASickHolder", joined(reported_late, sick(1, 0, 3'000)), promises),
    accepts("P2", "PromptLost", joined(acquire("a", 0, 1), loss("a", 1'000), not_reported("a", 1'050)), promises),
    accepts("P2", "LateLostOfAStoppedProcess",
            joined(reported_late, fault("stop", 1'010, 1), fault("continue", 1'590, 1)), promises),
    finds("P3", "TakenForAWaiter", joined(without_reply("a", 0), owned("t", 0, 2'500)), promises),
    finds("P3", "TakenAfterItsRelease", joined(long_hold, owned("t", 0, 5'000)), promises),
    accepts("P3", "TakenByAGuard", joined(long_hold, owned("t", 0, 2'500)), promises),
    accepts("P3", "TakenByOneTokenAfterAnother", joined(owned("t", 0, 1'500), owned("u", 1'600, 3'000)), promises),
    accepts("P3", "KeptByReleaseAfter",
            joined(acquire("a", 0, 1), promised(release("a", 5, 6, phase::unknown), 2'500), owned("t", 0, 2'500)),
            promises),
    accepts("P3", "TakenDuringAnOutage", joined(owned("t", 0, 2'500), outage(100, 2'000)), promises),
    finds("P4", "WaitsForNobody", acquire("b", 0, 1'500), promises),
    finds("P4", "OvertakenAgainAndAgain", joined(acquire("b", 0, 2'600), holds_in_turn(5, 2'500, 100)), promises),
    accepts("P4", "OvertakenOnce", joined(acquire("b", 0, 2'600), holds_in_turn(5, 2'500, 2'500)), promises),
    finds("P4", "WaitsTooLongForASickRival", joined(slow_rival, acquire("b", 5, 3'000)), promises),
    finds("P4", "ErrorOfAHealthyWaiter", throwing("b", 0, 300), promises),
    accepts("P4", "WaitsForAnEarlierHolder", joined(long_hold, acquire("b", 5, 2'600)), promises),
    accepts("P4", "WaitsTwoTtlsForASickRival", joined(slow_rival, acquire("b", 5, 2'000)), promises),
    accepts("P4", "SickWaiterIsNotServed", slow_rival, promises),
    accepts("P4", "ErrorDuringAnOutage", joined(throwing("b", 0, 300), outage(100, 200)), promises),
    finds("P5", "LongScript", script(4'000), promises),
    accepts("P5", "BoundedScript", script(600), promises),
};

TEST(Checkers, RejectAnUnknownName) {
    EXPECT_THROW(static_cast<void>(check(clean, {}, "typo")), std::invalid_argument);
}

TEST(Checkers, ReportThatTheyHadNoInput) {
    using ::testing::ElementsAre;
    using ::testing::IsEmpty;
    EXPECT_THAT(checkers_without_input(holds_in_turn(0, 17, 1), search), ElementsAre("C9"));
    EXPECT_THAT(checkers_without_input(holds_in_turn(0, 16, 1), search), IsEmpty());
    EXPECT_THAT(checkers_without_input(clean, promises), ElementsAre("P3", "P5"));
    EXPECT_THAT(checkers_without_input(joined(owned("t", 0, 0), script(1)), promises), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Histories, Checker, ::testing::ValuesIn(examples),
                         [](const auto& one) { return one.param.name; });

}  // namespace
}  // namespace tranca::faults_test
