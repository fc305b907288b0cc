// The list of all checkers, and those that check exclusion, fencing tokens and leaks.
#include "verify/faults/checker.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <stdexcept>
#include <unordered_map>
#include <utility>

#include "support/holders.hpp"
#include "verify/faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

std::string text_of(const attempt& acquisition) {
    return acquisition.id + " [" + std::to_string(acquisition.replied) + ", " + std::to_string(acquisition.held_until) +
           "]";
}

std::vector<const attempt*> granted(const attempts& all) {
    std::vector<const attempt*> result;
    for (const auto& acquisition : all)
        if (acquisition.granted()) result.push_back(&acquisition);
    std::ranges::sort(result, {}, &attempt::replied);
    return result;
}

testing::held_lock held_by(const attempt& acquisition) {
    using testing::mode;
    const auto kind = acquisition.is_permit ? mode::counted : acquisition.shared ? mode::shared : mode::exclusive;
    return {{acquisition.lock}, kind};
}

// Checks either the holders of semaphore permits or all other holders.
void check_holders(const evidence& of, const reporter& report, bool have_permits) {
    for (const auto& [lock, all] : of.locks) {
        auto holders = granted(all);
        std::erase_if(holders, [&](const attempt* acquisition) { return acquisition->is_permit != have_permits; });
        std::vector<testing::recorded_hold> holds;
        for (const auto* acquisition : holders)
            holds.push_back({acquisition->replied, acquisition->held_until, held_by(*acquisition)});
        for (const auto& [index, text] : testing::find_conflicts(holds, of.by.limit))
            report(lock, holds[index].begin, text_of(*holders[index]) + ": " + text);
    }
}

void check_exclusion(const evidence& of, const reporter& report) { check_holders(of, report, false); }
void check_limit(const evidence& of, const reporter& report) { check_holders(of, report, true); }

bool may_use_old_master(const evidence& of, const interval& failover, const attempt& acquisition) {
    const auto delay = acquisition.requested - failover.to - of.stalled(failover.to, acquisition.requested);
    return delay <= of.by.stale_route->count() * per_ms;
}

// Asynchronous replication explains an overlap only if one grant can be the old master's and the other the new one's.
bool failover_explains(const evidence& of, const attempt& from_old, const attempt& from_new) {
    return std::ranges::any_of(of.failovers, [&](const interval& failover) {
        return may_use_old_master(of, failover, from_old) && from_new.replied >= failover.from;
    });
}

void check_preventable_overlaps(const evidence& of, const reporter& report) {
    if (!of.by.stale_route) return;
    for (const auto& [lock, all] : of.locks) {
        std::vector<const attempt*> holders;
        for (const auto* next : granted(all)) {
            if (next->held_until <= next->replied) continue;
            std::erase_if(holders, [&](const attempt* holder) { return holder->held_until <= next->replied; });
            for (const auto* holder : holders) {
                if (!exclude_each_other(*holder, *next)) continue;
                if (failover_explains(of, *holder, *next) || failover_explains(of, *next, *holder)) continue;
                report(lock, next->replied, text_of(*next) + " overlaps " + text_of(*holder));
            }
            holders.push_back(next);
        }
    }
}

bool has_grant_after_failovers(const evidence& of) {
    if (of.failovers.empty()) return false;
    for (const auto& [lock, all] : of.locks)
        for (const auto* acquisition : granted(all))
            if (!may_use_old_master(of, of.failovers.back(), *acquisition)) return true;
    return false;
}

// A fencing token must be unique, and larger than every token returned before it was requested.
void check_fences(const evidence& of, const reporter& report) {
    for (const auto& [lock, all] : of.locks) {
        auto known = granted(all);
        std::erase_if(known, [](const attempt* acquisition) { return acquisition->fence == 0; });
        auto in_request_order = known;
        std::ranges::stable_sort(in_request_order, {}, &attempt::requested);
        std::map<std::uint64_t, const attempt*> owners;
        const attempt* largest = nullptr;
        auto next = known.begin();
        for (const auto* acquisition : in_request_order) {
            const auto [owner, is_new] = owners.try_emplace(acquisition->fence, acquisition);
            if (!is_new)
                report(lock, acquisition->replied, acquisition->id + " has the fencing token of " + owner->second->id);
            for (; next != known.end() && (*next)->replied < acquisition->requested; ++next) {
                if (largest == nullptr || (*next)->fence > largest->fence) largest = *next;
            }
            if (largest != nullptr && acquisition->fence <= largest->fence)
                report(lock, acquisition->replied,
                       acquisition->id + " requested after the grant to " + largest->id +
                           " but its fencing token is not larger");
        }
    }
}

// Returns microseconds since 1970. A fencing token is (milliseconds since 2012) * 4096 plus a sequence number.
std::int64_t wall_time_of(std::uint64_t fence) {
    return (static_cast<std::int64_t>(fence / 4'096) + 1'325'376'000'000) * 1'000;
}

void check_clock(const evidence& of, const reporter& report) {
    const auto max = std::chrono::microseconds{of.by.ahead}.count();
    for (const auto& [lock, all] : of.locks)
        for (const auto* acquisition : granted(all))
            if (const auto ahead = wall_time_of(acquisition->fence) - acquisition->wall;
                acquisition->fence != 0 && acquisition->wall != 0 && ahead > max)
                report(lock, acquisition->replied,
                       acquisition->id + ": its fencing token is " + std::to_string(ahead) + " us ahead");
}

void check_register(const evidence& of, const reporter& report) {
    std::map<std::string, std::uint64_t> largest_fences;
    std::unordered_map<std::string, instant> held_until;
    for (const auto& [lock, all] : of.locks)
        for (const auto& acquisition : all)
            held_until.emplace(acquisition.id, acquisition.held_until);
    for (const auto& line : of.all) {
        if (line.operation != op::access) continue;
        auto& largest = largest_fences[line.lock];
        const auto report_access = [&](const std::string& text) {
            report(line.lock, line.time, line.attempt + (line.writes ? " writes: " : " reads: ") + text);
        };
        if (line.phase != phase::ok) {
            if (line.fence >= largest) report_access("rejected although no larger fencing token was seen");
            const auto owner = held_until.find(line.attempt);
            if (!of.by.exclusion_may_break && owner != held_until.end() && line.time < owner->second)
                report_access("rejected although it holds the lock");
            continue;
        }
        if (line.fence < largest) report_access("accepted after a larger fencing token");
        largest = std::max(largest, line.fence);
    }
}

// Clients only ever increment a register, so any other accepted write has overwritten an update.
void check_updates(const evidence& of, const reporter& report) {
    std::map<std::string, std::int64_t> values;
    for (const auto& line : of.all) {
        if (line.operation != op::access || line.phase != phase::ok || !line.writes) continue;
        const auto previous = std::exchange(values[line.lock], line.value);
        if (line.value != previous + 1)
            report(line.lock, line.time,
                   line.attempt + " overwrote " + std::to_string(previous) + " with " + std::to_string(line.value));
    }
}

void check_leftovers(const evidence& of, const reporter& report) {
    for (const auto& line : of.all)
        if (line.operation == op::leftover) report(line.lock, line.time, line.why);
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const violation& what) {
    return out << what.checker << " " << what.lock << " at " << what.time << ": " << what.text;
}

violations check(const history& all, const rules& by, std::string_view only) {
    static const std::vector<std::pair<std::string, void (*)(const evidence&, const reporter&)>> checkers{
        {"mutual_exclusion", check_exclusion},
        {"permit_limit", check_limit},
        {"increasing_tokens", check_fences},
        {"tokens_near_clock", check_clock},
        {"fenced_access", check_register},
        {"no_lost_updates", check_updates},
        {"bounded_waits", check_waits},
        {"truthful_results", check_results},
        {"no_leaks", check_leftovers},
        {"linearizability", check_linearizability},
        {"no_starvation", check_starvation},
        {"no_preventable_overlap", check_preventable_overlaps},
        {"no_lost_leases", check_leases},
        {"no_lost_commits", check_lost_commits},
        {"no_extra_commits", check_extra_commits},
        {"no_avoidable_errors", check_errors},
        {"bounded_gaps", check_gaps}};
    if (!only.empty() && std::ranges::none_of(checkers, [&](const auto& entry) { return entry.first == only; }))
        throw std::invalid_argument{"unknown checker: " + std::string{only}};
    const evidence of{all, by};
    violations result;
    for (const auto& [name, run] : checkers)
        if (only.empty() || only == name)
            run(of, [&, &name = name](const std::string& lock, instant when, const std::string& text) {
                result.push_back({name, lock, when, text});
            });
    return result;
}

std::vector<std::string> checkers_without_input(const history& all, const rules& by) {
    std::vector<std::string> names;
    if (by.search) {
        const evidence of{all, by};
        if (std::ranges::none_of(of.locks, [](const auto& lock) { return is_searchable(lock.second); }))
            names.emplace_back("linearizability");
    }
    if (by.stale_route && !has_grant_after_failovers({all, by})) names.emplace_back("no_preventable_overlap");
    return names;
}

totals totals_of(const history& all, const rules& by) {
    totals sum;
    const std::set<std::string> non_fault_events{"continue", "stall", "failover"};
    for (const auto& line : all)
        if (line.operation == op::nemesis && !non_fault_events.contains(line.attempt)) ++sum.faults;
    const evidence of{all, by};
    sum.stalled_ms = of.stalled(0, never) / per_ms;
    for (const auto& [lock, own] : of.locks) {
        sum.grants += static_cast<std::size_t>(std::ranges::count_if(own, &attempt::granted));
        for (const auto& span : idle_spans(own, by.limit))
            sum.idle_us = std::max(sum.idle_us, span.length / 1'000);
    }
    return sum;
}

}  // namespace tranca::faults_test
