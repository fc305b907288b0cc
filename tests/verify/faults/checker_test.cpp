// Tests the checkers against hand-written histories with and without violations.
#include "verify/faults/checker.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

// The following helpers build histories. All times are in milliseconds.
struct acquire_options {
    std::uint64_t fence{0};
    instant until{1'000};
    bool is_permit{false};
    bool shared{false};
    std::int64_t wait{1'000};
    phase outcome{phase::ok};
    std::int64_t process{1};
    std::int64_t lease{400};
    std::int64_t wall{0};
};

history two_records(op what, const std::string& attempt, instant requested, instant replied, phase outcome) {
    record first{.time = requested * per_ms,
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

history acquire(const std::string& attempt, instant requested, instant replied, const acquire_options& how = {}) {
    auto lines = two_records(op::acquire, attempt, requested, replied, how.outcome);
    for (auto& line : lines) {
        line.process = how.process;
        line.shared = how.shared;
        line.wait = how.wait;
        line.lease = how.lease;
    }
    auto& last = lines.back();
    if (how.outcome == phase::failed) last.why = "busy";
    last.fence = how.fence;
    last.is_permit = how.is_permit;
    last.valid_until = how.until * per_ms;
    last.wall = how.wall;
    return lines;
}
history without_reply(const std::string& attempt, instant requested, const acquire_options& how = {}) {
    return {acquire(attempt, requested, requested, how).front()};
}
history busy(const std::string& attempt, instant requested, instant replied) {
    return acquire(attempt, requested, replied, {.wait = 0, .outcome = phase::failed});
}
history release(const std::string& attempt, instant requested, instant replied, phase how = phase::ok) {
    return two_records(op::release, attempt, requested, replied, how);
}
history extend(const std::string& attempt, instant requested, instant replied, instant until, phase how = phase::ok) {
    auto lines = two_records(op::extend, attempt, requested, replied, how);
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

history event(op what, const std::string& attempt, instant at, phase how = phase::ok) {
    return {{.time = at * per_ms, .operation = what, .phase = how, .lock = "lock", .attempt = attempt, .lease = 400}};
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
    bool has_violation;
};
example finds(const char* checker, const char* name, const history& all, const rules& by = {}) {
    return {checker, name, all, by, true};
}
example accepts(const char* checker, const char* name, const history& all, const rules& by = {}) {
    return {checker, name, all, by, false};
}

const rules in_maintenance{.gap = 100ms, .errors_must_be_in_doubt = true};
const rules with_failovers{.stale_route = 100ms};
history overlap_around_failover(instant first, instant second) {
    return joined(fault("failover", 200, 0, 100), acquire("a", first, first + 1), acquire("b", second, second + 1));
}

class Checker : public ::testing::TestWithParam<example> {};

TEST_P(Checker, ReportsOnlyHistoriesWithAViolation) {
    const auto& one = GetParam();
    const auto found = check(one.all, one.by, one.checker);
    EXPECT_EQ(!found.empty(), one.has_violation) << ::testing::PrintToString(found);
}

// A correct history in which clients take turns updating a register. One is killed, and another is paused until its
// lease has expired.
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
const auto reader = acquire("r", 0, 1, {.shared = true});
const auto idle =
    joined(acquire("a", 0, 1), release("a", 10, 11), acquire("b", 5, 600, {.fence = 2}));  // free from 11 to 600
history paused_waiter(const std::string& attempt, instant from, instant to) {
    return joined(acquire(attempt, from, to, {.outcome = phase::failed, .process = 9}), fault("stop", from, 9),
                  fault("continue", to, 9));
}
const auto late = acquire("a", 0, 700, {.wait = 100, .outcome = phase::failed});
const rules search{.search = true};
const rules search_resends{.search = true, .resends = true};

history holds_in_turn(instant from, instant to, instant length) {
    history lines;
    for (auto at = from; at < to; at += length)
        lines =
            joined(lines, acquire(std::to_string(at), at, at), release(std::to_string(at), at + length, at + length));
    return lines;
}

const rules fair{.overtaking = 100ms};
const auto overtaken = joined(acquire("a", 0, 500, {.shared = true, .process = 2}), acquire("b", 200, 201));

const std::vector<example> examples{
    accepts("", "CorrectHistory", clean),
    // The randomized scenarios provide the histories that these first three checkers must accept.
    finds("mutual_exclusion", "TwoHolders", joined(acquire("a", 0, 1, {.until = 300}), release("a", 101, 102), next)),
    finds("mutual_exclusion", "Extended", joined(acquire("a", 0, 1, {.until = 60}), extend("a", 30, 31, 130), next)),
    finds("mutual_exclusion", "RenewedInTheBackground",
          joined(acquire("a", 0, 1, {.until = 60}), valid("a", 50, 130), next)),
    finds("mutual_exclusion", "WriterOverlapsReader", joined(reader, acquire("w", 5, 6))),
    finds("permit_limit", "OneMoreThanTheLimit",
          joined(acquire("a", 0, 1, {.is_permit = true}), acquire("b", 2, 3, {.is_permit = true})), {.limit = 1}),
    finds("increasing_tokens", "DecreasingFencingToken",
          joined(acquire("a", 0, 1, {.fence = 9}), acquire("b", 2, 3, {.fence = 8}))),
    finds("increasing_tokens", "DuplicateFencingToken",
          joined(acquire("a", 0, 5, {.fence = 9}), acquire("b", 2, 6, {.fence = 9}))),
    // The fencing token encodes a time 5 s into 2012, and is read 1.1 s before that time.
    finds("tokens_near_clock", "FencingTokenAheadOfTheClock",
          joined(acquire("a", 0, 1, {.fence = 5'000 * 4'096, .wall = 1'325'376'003'900'000}))),
    accepts("tokens_near_clock", "FencingTokenNearTheClock",
            joined(acquire("a", 0, 1, {.fence = 5'000 * 4'096, .wall = 1'325'376'003'900'000})), {.ahead = 1'100ms}),
    finds("fenced_access", "LateReadAccepted", joined(access("b", 1, reads, 9, 0), access("a", 2, reads, 8, 0))),
    accepts("no_lost_updates", "LateReadLosesNoUpdate",
            joined(access("b", 1, writes, 9, 1), access("a", 2, reads, 8, 1))),
    finds("no_lost_updates", "UpdateLost", joined(access("a", 1, writes, 8, 1), access("b", 2, writes, 9, 1))),
    finds("fenced_access", "RejectedWithoutReason",
          joined(access("a", 1, writes, 8, 1), access("b", 2, writes, 9, 2, phase::failed))),
    finds("fenced_access", "HolderRejected",
          joined(acquire("a", 0, 1, {.fence = 8}), access("b", 2, reads, 9, 0),
                 access("a", 3, writes, 8, 1, phase::failed))),
    finds("bounded_waits", "LateReturn", joined(late), {.lateness = 500ms, .idle = 10s}),
    accepts("bounded_waits", "ReturnInTime", joined(late), {.lateness = 700ms, .idle = 10s}),
    accepts("bounded_waits", "LateReturnOfAStoppedProcess",
            joined(late, fault("stop", 50, 1), fault("continue", 300, 1)), {.lateness = 400ms, .idle = 10s}),
    finds("bounded_waits", "NoReturn", joined(without_reply("a", 0, {.wait = 100}), fault("cut", 2'000))),
    accepts("bounded_waits", "NoReturnOfAKilledProcess",
            joined(without_reply("a", 0, {.wait = 100}), fault("kill", 50, 1), fault("cut", 2'000))),
    finds("bounded_waits", "FreeWhileAClientWaits", joined(idle), {.idle = 500ms}),
    accepts("bounded_waits", "FreeForAMoment", joined(idle), {.idle = 600ms}),
    finds("bounded_waits", "FreeBehindOnePausedWaiter", joined(idle, paused_waiter("x", 4, 300)), {.idle = 500ms}),
    accepts("bounded_waits", "FreeBehindTwoPausedWaiters",
            joined(idle, paused_waiter("x", 4, 300), paused_waiter("y", 301, 590)), {.idle = 500ms}),
    accepts("bounded_waits", "FreeDuringAStall", joined(idle, fault("stall", 50, 0, 300)), {.idle = 290ms}),
    finds("bounded_waits", "FreeForLongerThanAStall", joined(idle, fault("stall", 50, 0, 300)), {.idle = 250ms}),
    accepts("bounded_waits", "PerhapsHeldByAKilledProcess",
            joined(idle, without_reply("x", 2, {.process = 9, .lease = 600}), fault("kill", 12, 9)), {.idle = 300ms}),
    finds("bounded_waits", "OnePermitFreeWhileAClientWaits",
          joined(acquire("a", 0, 1, {.is_permit = true}), acquire("c", 0, 1, {.is_permit = true}), release("a", 10, 11),
                 acquire("b", 5, 700, {.is_permit = true})),
          {.limit = 2}),
    finds("truthful_results", "SuccessfulReleaseAfterLoss",
          joined(acquire("a", 0, 1, {.fence = 1, .until = 20}), acquire("b", 30, 31, {.fence = 2}),
                 release("a", 40, 41))),
    finds("truthful_results", "ValidGuardAfterLoss",
          joined(acquire("a", 0, 1, {.fence = 1, .until = 20}), acquire("b", 30, 31, {.fence = 2}), valid("a", 40))),
    finds("truthful_results", "ExtensionOfAnExpiredLease",
          joined(acquire("a", 0, 1, {.until = 20}), extend("a", 30, 31, 90))),
    finds("no_leaks", "LeakedKey", {{.operation = op::leftover, .why = "lock:thing"}}),
    accepts("linearizability", "GrantWithoutReply",
            joined(acquire("lost", 0, 5, {.outcome = phase::unknown}), busy("b", 6, 7)), search),
    accepts("linearizability", "NoGrantWithoutReply",
            joined(acquire("lost", 0, 5, {.outcome = phase::unknown}), acquire("b", 6, 7, {.fence = 2})), search),
    finds("linearizability", "BusyWithoutAHolder", joined(busy("b", 6, 7)), search),
    finds("linearizability", "TwoGrantsWithoutARelease",
          joined(acquire("a", 0, 1, {.fence = 1}), acquire("b", 2, 3, {.fence = 2})), search),
    accepts("linearizability", "TwoGrantsOfTwoPermits",
            joined(acquire("a", 0, 1, {.is_permit = true}), acquire("b", 2, 3, {.is_permit = true})),
            {.limit = 2, .search = true}),
    finds("linearizability", "GrantWithASmallerFencingToken",
          joined(acquire("a", 0, 1, {.fence = 5}), release("a", 2, 3), acquire("b", 4, 5, {.fence = 4})), search),
    accepts("linearizability", "OperationsThatOverlap",
            joined(acquire("a", 0, 5, {.fence = 1}), release("a", 6, 20), busy("b", 7, 8),
                   acquire("c", 9, 10, {.fence = 2})),
            search),
    finds("linearizability", "ReleaseThatFoundNothing", joined(acquire("a", 0, 1), release("a", 2, 3, phase::failed)),
          search),
    accepts("linearizability", "ReleaseThatFoundNothingAfterItsLease",
            joined(acquire("a", 0, 1), release("a", 410, 411, phase::failed)), search),
    accepts("linearizability", "ReleaseThatWasSentTwice",
            joined(acquire("a", 0, 1), release("a", 2, 3, phase::failed), acquire("b", 4, 5)), search_resends),
    accepts("linearizability", "GrantRolledBackBeforeBusy",
            joined(busy("a", 0, 9), busy("b", 1, 2), acquire("c", 3, 4), release("c", 12, 13)), search_resends),
    accepts("linearizability", "GrantRolledBackBeforeAnother",
            joined(acquire("a", 0, 9, {.fence = 5}), busy("b", 1, 2), acquire("c", 3, 4, {.fence = 2}),
                   release("c", 5, 6), release("a", 10, 11)),
            search_resends),
    finds("linearizability", "TwoGrantsAfterOneRolledBack",
          joined(busy("a", 0, 1), acquire("c", 3, 4, {.fence = 2}), acquire("b", 5, 6, {.fence = 3})), search_resends),
    finds("no_starvation", "OvertakenByALaterRequest", overtaken, fair),
    accepts("no_starvation", "OvertakenInARace", overtaken, {.overtaking = 200ms}),
    accepts("no_starvation", "OvertakenWhilePaused", joined(overtaken, fault("stop", 1, 2)), fair),
    accepts("no_starvation", "ServedInOrder", joined(acquire("a", 0, 500), acquire("b", 200, 600)), fair),
    finds("no_preventable_overlap", "OverlapBeforeAFailover", overlap_around_failover(0, 100), with_failovers),
    accepts("no_preventable_overlap", "LockLostInAFailover", overlap_around_failover(100, 500), with_failovers),
    accepts("no_preventable_overlap", "OldMasterUsedUntilTheNextCheck", overlap_around_failover(390, 500),
            with_failovers),
    finds("no_preventable_overlap", "OldMasterUsedForTooLong", overlap_around_failover(410, 500), with_failovers),

    finds("no_lost_leases", "GuardTurnsFalse", event(op::check, "a", 500, phase::failed), in_maintenance),
    finds("no_lost_leases", "ExtensionFindsNoLock", event(op::extend, "a", 500, phase::failed), in_maintenance),
    finds("no_lost_leases", "ReleaseFindsNoLock", event(op::release, "a", 500, phase::failed), in_maintenance),
    accepts("no_lost_leases", "ReleaseIsUnconfirmed", event(op::release, "a", 500, phase::unknown), in_maintenance),
    accepts("no_lost_leases", "LeaseEndsInAStall",
            joined(fault("stall", 100, 0, 390), event(op::check, "a", 500, phase::failed)), in_maintenance),

    finds("no_lost_commits", "AcknowledgedCommitIsGone", event(op::commit, "a", 1)),
    accepts("no_lost_commits", "CommitInDoubtIsGone", event(op::commit, "a", 1, phase::unknown)),
    finds("no_extra_commits", "CommitAppliedTwice",
          joined(event(op::commit, "a", 1), event(op::applied, "a", 2), event(op::applied, "a", 3))),
    finds("no_extra_commits", "FailedCommitApplied",
          joined(event(op::commit, "a", 1, phase::failed), event(op::applied, "a", 2))),
    accepts("no_extra_commits", "CommitInDoubtApplied",
            joined(event(op::commit, "a", 1, phase::unknown), event(op::applied, "a", 2))),

    finds("no_avoidable_errors", "ErrorBeforeSending", event(op::error, "a", 1, phase::failed), in_maintenance),
    accepts("no_avoidable_errors", "ErrorInDoubt", event(op::error, "a", 1, phase::unknown), in_maintenance),

    finds("bounded_gaps", "LongGapBetweenGrants", joined(acquire("a", 0, 1), acquire("b", 2, 110)), in_maintenance),
    finds("bounded_gaps", "LockNeverRecovers", joined(acquire("a", 0, 1), busy("b", 110, 111)), in_maintenance),
    accepts("bounded_gaps", "LongHoldIsNoGap", joined(acquire("a", 0, 1), valid("a", 100), acquire("b", 2, 110)),
            in_maintenance),
};

TEST(Checkers, RejectAnUnknownName) {
    EXPECT_THROW(static_cast<void>(check(clean, {}, "typo")), std::invalid_argument);
}

TEST(Checkers, ReportThatTheyHadNoInput) {
    using ::testing::ElementsAre;
    using ::testing::IsEmpty;
    EXPECT_THAT(checkers_without_input(holds_in_turn(0, 17, 1), search), ElementsAre("linearizability"));
    EXPECT_THAT(checkers_without_input(holds_in_turn(0, 16, 1), search), IsEmpty());
    EXPECT_THAT(checkers_without_input(overlap_around_failover(0, 390), with_failovers),
                ElementsAre("no_preventable_overlap"));
    EXPECT_THAT(checkers_without_input(overlap_around_failover(0, 410), with_failovers), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Histories, Checker, ::testing::ValuesIn(examples),
                         [](const auto& one) { return one.param.name; });

}  // namespace
}  // namespace tranca::faults_test
