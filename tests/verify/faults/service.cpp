// Checks the service that callers get during maintenance: their leases, commits and errors, and the gaps between
// grants.
#include <algorithm>
#include <set>
#include <sstream>

#include "verify/faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

// Returns whether the machine was stalled for most of the `span` before a record, which explains a timeout or expiry.
bool follows_stall(const evidence& of, const record& line, milliseconds span) {
    const auto length = span.count() * per_ms;
    return of.stalled(line.time - length, line.time) > length / 2;
}

std::multiset<std::string> applied_commits(const evidence& of) {
    std::multiset<std::string> ids;
    for (const auto& line : of.all)
        if (line.operation == op::applied) ids.insert(line.attempt);
    return ids;
}

// Returns the longest time in which nobody was granted the lock or seen to hold it. A lock that never recovers has a
// gap up to the last request for any lock.
interval longest_gap(const evidence& of, const attempts& of_one_lock) {
    instant last_request = 0;
    for (const auto& [lock, all] : of.locks)
        last_request = std::max(last_request, all.back().requested);
    std::vector<interval> uses{{last_request, last_request}};
    for (const auto& acquisition : of_one_lock)
        if (acquisition.granted()) uses.push_back({acquisition.replied, acquisition.last_valid});
    std::ranges::sort(uses, {}, &interval::from);
    interval longest{0, 0};
    auto since = of_one_lock.front().requested;
    for (const auto& use : uses) {
        if (use.from - since > longest.to - longest.from) longest = {since, use.from};
        since = std::max({since, use.from, use.to});
    }
    return longest;
}

}  // namespace

void check_leases(const evidence& of, const reporter& report) {
    if (!of.by.gap) return;
    std::set<std::string> lost;
    for (const auto& line : of.all) {
        const bool is_by_holder =
            line.operation == op::check || line.operation == op::extend || line.operation == op::release;
        if (!is_by_holder || line.phase != phase::failed || lost.contains(line.attempt)) continue;
        lost.insert(line.attempt);
        if (!follows_stall(of, line, milliseconds{line.lease})) report(line.lock, line.time, line.attempt + " lost it");
    }
}

void check_lost_commits(const evidence& of, const reporter& report) {
    const auto applied = applied_commits(of);
    for (const auto& line : of.all)
        if (line.operation == op::commit && line.phase == phase::ok && !applied.contains(line.attempt))
            report(line.lock, line.time, line.attempt + " was acknowledged, but is gone");
}

void check_extra_commits(const evidence& of, const reporter& report) {
    const auto applied = applied_commits(of);
    for (const auto& line : of.all) {
        if (line.operation != op::commit) continue;
        const auto count = applied.count(line.attempt);
        if (count > 1) report(line.lock, line.time, line.attempt + " was applied more than once");
        else if (count == 1 && line.phase == phase::failed)
            report(line.lock, line.time, line.attempt + " was applied, although it failed without doubt");
    }
}

void check_errors(const evidence& of, const reporter& report) {
    if (!of.by.errors_must_be_in_doubt) return;
    constexpr milliseconds retry_time{1'000};  // for which the library repeats a request in a migrating slot
    for (const auto& line : of.all)
        if (line.operation == op::error && line.phase == phase::failed && !follows_stall(of, line, retry_time))
            report(line.lock, line.time, line.why);
}

void check_gaps(const evidence& of, const reporter& report) {
    if (!of.by.gap) return;
    for (const auto& [lock, all] : of.locks) {
        const auto [from, to] = longest_gap(of, all);
        if (to - from - of.stalled(from, to) > of.by.gap->count() * per_ms)
            report(lock, from, "unused for " + in_ms(to - from));
    }
}

std::string describe_service(const history& all, const rules& by, const violations& found) {
    const auto reported = [&](const char* checker) { return std::ranges::count(found, checker, &violation::checker); };
    const auto recorded = [&](op operation, phase outcome) {
        return std::ranges::count_if(
            all, [&](const record& line) { return line.operation == operation && line.phase == outcome; });
    };
    const evidence of{all, by};
    instant gap = 0;
    for (const auto& [lock, own] : of.locks) {
        const auto [from, to] = longest_gap(of, own);
        gap = std::max(gap, to - from);
    }
    std::ostringstream text;
    text << reported("mutual_exclusion") + reported("permit_limit") << " overlaps, " << reported("no_lost_leases")
         << " lost leases, " << reported("no_lost_commits") << " lost and " << reported("no_extra_commits")
         << " extra of " << recorded(op::commit, phase::ok) << " commits, " << recorded(op::error, phase::unknown)
         << " errors in doubt, " << recorded(op::error, phase::failed) << " other errors, "
         << recorded(op::release, phase::unknown) << " unconfirmed releases, longest gap " << in_ms(gap);
    return text.str();
}

}  // namespace tranca::faults_test
