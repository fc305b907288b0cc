// Checkers for fault isolation: a slow or stalled participant must not harm the healthy ones.
#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "verify/faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

constexpr instant longest_sampling_gap = 300 * per_ms;

// The library lets a few later callers overtake a waiter however long they hold, so the delay from each is capped.
constexpr instant cost_of_overtaking = 100 * per_ms;

instant to_instant(milliseconds time) { return time.count() * per_ms; }

// The names of a multi_mutex, such as "multi.a" and "multi.b", are one group: a waiter for one may wait for the other.
std::string group_of(const std::string& lock) { return lock.substr(0, lock.find('.')); }

// Returns the parts of `whole` that lie outside all intervals in `covers`.
std::vector<interval> uncovered(interval whole, std::vector<interval> covers) {
    std::ranges::sort(covers, {}, &interval::from);
    std::vector<interval> gaps;
    for (const auto& cover : covers) {
        if (!cover.overlaps(whole)) continue;
        if (cover.from > whole.from) gaps.push_back({whole.from, cover.from});
        whole.from = cover.to;
    }
    if (whole.from < whole.to) gaps.push_back(whole);
    return gaps;
}

// Returns the length of an interval, excluding stalls of the machine.
instant running_time(const evidence& of, interval time) { return time.to - time.from - of.stalled(time.from, time.to); }

// Returns the period in which a guard exists or release_after() keeps the lock.
interval hold_of(const attempt& acquisition) {
    const auto end = std::min(acquisition.released, acquisition.died);
    return {acquisition.replied, std::max(end, acquisition.kept_until)};
}

interval wait_of(const evidence& of, const attempt& acquisition) {
    return {acquisition.requested, std::min({acquisition.replied, acquisition.died, of.all.back().time})};
}

// A quorum may be won with a bare majority. Until a renewal has added the other masters, one restart ends the lease.
bool had_early_restart(const evidence& of, const attempt& holder) {
    const auto ttl = holder.lease * per_ms;
    return std::ranges::any_of(of.all, [&](const record& line) {
        return line.operation == op::nemesis && line.attempt == "restart" && line.time > holder.lost_at - ttl &&
               line.time < std::min(holder.lost_at, holder.replied + ttl);
    });
}

// An uninterrupted period in which the servers showed the same owner token in a lock.
struct ownership {
    std::string lock;
    std::int64_t process;
    interval time;
};

std::vector<ownership> ownerships_in(const history& records) {
    std::vector<ownership> ownerships;
    std::map<std::pair<std::string, std::string>, std::size_t> latest;  // by lock and token
    for (const auto& line : records) {
        if (line.operation != op::owner) continue;
        const auto [entry, is_new] = latest.try_emplace({line.lock, line.attempt}, ownerships.size());
        if (is_new || line.time - ownerships[entry->second].time.to > longest_sampling_gap) {
            entry->second = ownerships.size();
            ownerships.push_back({line.lock, line.target, {line.time, line.time}});
        }
        ownerships[entry->second].time.to = line.time;
    }
    return ownerships;
}

// Returns the periods in which the process was entitled to own the lock on the server.
std::vector<interval> legitimate_periods(const evidence& of, const ownership& owner) {
    auto times = of.outages_of(owner.lock);
    const auto entry = of.locks.find(owner.lock);
    if (entry == of.locks.end()) return times;
    for (const auto& acquisition : entry->second) {
        if (acquisition.process != owner.process) continue;
        if (acquisition.granted()) times.push_back(hold_of(acquisition));
        if (acquisition.has_several_names) times.push_back(wait_of(of, acquisition));
    }
    return times;
}

// Returns the periods in which a wait is justified by an earlier or degraded holder, release_after() or an outage.
std::vector<interval> justified_periods(const evidence& of, const attempt& waiter, const attempts& rivals) {
    auto times = of.outages_of(waiter.lock);
    for (const auto& rival : rivals) {
        if (!rival.granted()) continue;
        auto hold = hold_of(rival);
        const bool is_kept = rival.kept_until != 0;
        if (is_kept) hold.to += waiter.lease * per_ms / 3;  // the waiter is not notified and has to poll
        if (rival.requested > waiter.requested && !rival.is_degraded && !is_kept) hold.from += cost_of_overtaking;
        if (hold.from < hold.to) times.push_back(hold);
    }
    return times;
}

// Counts the degraded threads that waited for the lock or held it during a wait.
std::int64_t count_degraded_rivals(interval wait, const attempts& rivals) {
    std::set<std::pair<std::int64_t, std::int64_t>> threads;
    for (const auto& rival : rivals)
        if (rival.is_degraded && wait.overlaps(rival.lifetime())) threads.emplace(rival.process, rival.thread);
    return static_cast<std::int64_t>(threads.size());
}

void check_delay(const evidence& of, const attempt& waiter, const attempts& rivals, const reporter& report) {
    const auto& limits = *of.by.isolation;
    const auto wait = wait_of(of, waiter);
    if (wait.to - wait.from <= to_instant(limits.delay)) return;
    instant delay = 0;
    for (const auto& gap : uncovered(wait, justified_periods(of, waiter, rivals)))
        delay += running_time(of, gap);
    const auto degraded_rivals = count_degraded_rivals(wait, rivals);
    if (delay > to_instant(limits.delay + 2 * limits.ttl * degraded_rivals))
        report(waiter.lock, waiter.requested,
               waiter.id + " waited " + in_ms(delay) +
                   " longer than earlier holders explain; degraded rivals: " + std::to_string(degraded_rivals));
}

void check_error(const evidence& of, const attempt& waiter, const reporter& report) {
    if (waiter.error.empty()) return;
    const auto wait = wait_of(of, waiter);
    const auto outages = of.outages_of(waiter.lock);
    if (std::ranges::any_of(outages, [&](const interval& outage) { return outage.overlaps(wait); })) return;
    const auto time_limit = to_instant(of.by.isolation->time_limit);
    if (of.stalled(wait.to - 2 * time_limit, wait.to) > time_limit / 4) return;
    report(waiter.lock, wait.to, waiter.id + " got an error from healthy servers: " + waiter.error);
}

}  // namespace

void check_kept_leases(const evidence& of, const reporter& report) {
    if (!of.by.isolation) return;
    for (const auto& [lock, all] : of.locks) {
        for (const auto& holder : all) {
            if (holder.is_degraded || holder.lost_at >= holder.promised_until) continue;
            const auto ttl = holder.lease * per_ms;
            if (of.stalled(holder.lost_at - ttl, holder.lost_at) > ttl / 4) continue;
            if (had_early_restart(of, holder)) continue;
            report(lock, holder.lost_at,
                   holder.id + " is healthy but lost its lease after " + in_ms(holder.lost_at - holder.replied));
        }
    }
}

void check_loss_reports(const evidence& of, const reporter& report) {
    if (!of.by.isolation) return;
    for (const auto& [lock, all] : of.locks) {
        for (const auto& holder : all) {
            if (holder.unreported_at <= holder.lost_at) continue;
            const auto delay = running_time(of, {holder.lost_at, holder.unreported_at}) -
                               of.stopped(holder.process, holder.lost_at, holder.unreported_at);
            if (delay > to_instant(of.by.isolation->loss_report))
                report(lock, holder.lost_at,
                       holder.id + ": lost() not triggered " + in_ms(delay) + " after its lease ended");
        }
    }
}

void check_owners(const evidence& of, const reporter& report) {
    if (!of.by.isolation) return;
    const auto longest = to_instant(2 * of.by.isolation->ttl + of.by.isolation->time_limit);
    for (const auto& owner : ownerships_in(of.all)) {
        if (owner.time.to - owner.time.from <= longest) continue;
        for (const auto& gap : uncovered(owner.time, legitimate_periods(of, owner)))
            if (running_time(of, gap) > longest)
                report(owner.lock, gap.from,
                       "owned for " + in_ms(gap.to - gap.from) + " by process " + std::to_string(owner.process) +
                           ", which had no guard");
    }
}

void check_starvation(const evidence& of, const reporter& report) {
    if (!of.by.isolation) return;
    std::map<std::string, attempts> groups;
    for (const auto& [lock, all] : of.locks)
        std::ranges::copy(all, std::back_inserter(groups[group_of(lock)]));
    for (const auto& [group, all] : groups) {
        for (const auto& waiter : all) {
            if (waiter.is_degraded) continue;
            check_error(of, waiter, report);
            check_delay(of, waiter, all, report);
        }
    }
}

void check_scripts(const evidence& of, const reporter& report) {
    if (!of.by.isolation) return;
    for (const auto& line : of.all)
        if (line.operation == op::script && line.value > of.by.isolation->script_commands)
            report(line.lock, line.time, "one script ran " + std::to_string(line.value) + " commands");
}

}  // namespace tranca::faults_test
