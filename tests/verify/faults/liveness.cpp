// Checks that waits end in time, and that the results reported to a holder are true.
#include <algorithm>
#include <tuple>

#include "verify/faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

// A paused waiter may be granted the lock and keep it for one lease. rules::idle allows for one such waiter, and this
// returns the time that further ones explain.
instant further_paused_time(const evidence& of, const attempts& all, const idle_span& span) {
    instant total = 0, longest = 0, counted_until = span.from;
    for (const auto& waiter : all) {
        const auto from = std::max(waiter.requested, counted_until);  // Overlapping pauses count once.
        const auto to = std::min({waiter.replied, waiter.died, span.from + span.length});
        const auto paused = from < to ? std::min(of.stopped(waiter.process, from, to), waiter.lease * per_ms) : 0;
        if (paused > 0) counted_until = to;
        total += paused;
        longest = std::max(longest, paused);
    }
    return total - longest;
}

}  // namespace

std::vector<idle_span> idle_spans(const attempts& of_one_lock, std::int64_t permits) {
    const auto limit = std::ranges::any_of(of_one_lock, &attempt::is_permit) ? permits : 1;
    // Each step has a time, the change in held permits and the change in waiters.
    std::vector<std::tuple<instant, std::int64_t, std::int64_t>> steps;
    for (const auto& acquisition : of_one_lock) {
        const auto from = acquisition.granted() ? acquisition.replied : acquisition.requested;
        if (acquisition.outcome != phase::failed) {
            steps.emplace_back(from, 1, 0);
            if (acquisition.free_by != never) steps.emplace_back(std::max(acquisition.free_by, from), -1, 0);
        }
        if (acquisition.wait == 0 || acquisition.outcome == phase::unknown) continue;
        steps.emplace_back(acquisition.requested, 0, 1);
        steps.emplace_back(acquisition.replied, 0, -1);
    }
    std::ranges::sort(steps);
    std::vector<idle_span> spans;
    std::int64_t held = 0, waiting = 0;
    instant since = never;
    for (const auto& [time, more_held, more_waiting] : steps) {
        held += more_held;
        waiting += more_waiting;
        const bool is_idle = waiting > 0 && held < limit;
        if (is_idle) since = std::min(since, time);
        if (is_idle || since == never) continue;
        if (time > since) spans.push_back({since, time - since});
        since = never;
    }
    return spans;
}

void check_waits(const evidence& of, const reporter& report) {
    for (const auto& [lock, all] : of.locks) {
        for (const auto& acquisition : all) {
            const auto until = acquisition.requested + (acquisition.wait + of.by.lateness.count()) * per_ms;
            // An acquire that never returned is late if the history continues for long enough.
            const auto end = std::min({acquisition.replied, acquisition.died, of.all.back().time});
            if (end <= until) continue;
            const auto late = end - until - of.stopped(acquisition.process, acquisition.requested, end) -
                              of.stalled(acquisition.requested, end);
            if (late > 0)
                report(lock, acquisition.requested, acquisition.id + " returned " + in_ms(late) + " too late");
        }
        const auto longest = of.by.idle.count() * per_ms;
        for (const auto& span : idle_spans(all, of.by.limit))
            if (span.length > longest &&
                span.length - of.stalled(span.from, span.from + span.length) - further_paused_time(of, all, span) >
                    longest)
                report(lock, span.from, "free for " + in_ms(span.length) + " while a client waited");
    }
}

// A rival overtakes a waiter if it requests the lock later, and gets it while the waiter is still waiting.
void check_starvation(const evidence& of, const reporter& report) {
    if (!of.by.overtaking) return;
    for (const auto& [lock, all] : of.locks) {
        for (auto waiter = all.begin(); waiter != all.end(); ++waiter) {
            const auto end = std::min({waiter->replied, waiter->died, waiter->requested + waiter->wait * per_ms});
            for (auto rival = waiter + 1; rival != all.end() && rival->requested < end; ++rival) {
                if (!rival->granted() || rival->replied >= end || !exclude_each_other(*waiter, *rival)) continue;
                if (of.stopped(waiter->process, waiter->requested, rival->replied) > 0) continue;  // may lose its place
                const auto lead = rival->requested - waiter->requested - of.stalled(waiter->requested, rival->replied);
                if (lead > of.by.overtaking->count() * per_ms)
                    report(lock, rival->replied, rival->id + " overtook " + waiter->id + " by " + in_ms(lead));
            }
        }
    }
}

void check_results(const evidence& of, const reporter& report) {
    for (const auto& [lock, all] : of.locks) {
        std::vector<const attempt*> granted;
        for (const auto& acquisition : all)
            if (acquisition.granted()) granted.push_back(&acquisition);
        std::ranges::sort(granted, {}, &attempt::replied);
        // Reports a violation if another client certainly got the lock between this grant and `before`.
        const auto report_successor = [&, &lock = lock](const attempt& acquisition, instant before, const char* what) {
            const auto first = std::ranges::upper_bound(granted, acquisition.replied, {}, &attempt::replied);
            const auto successor = std::find_if(first, granted.end(), [&](const attempt* next) {
                return next->replied >= before ||
                       (next->fence > acquisition.fence && exclude_each_other(acquisition, *next));
            });
            if (successor != granted.end() && (*successor)->replied < before)
                report(lock, before, acquisition.id + what + ", after a grant to " + (*successor)->id);
        };
        for (const auto* acquisition : granted) {
            if (acquisition->revived != never)
                report(lock, acquisition->revived, acquisition->id + " was extended after it expired");
            if (acquisition->fence == 0) continue;
            if (acquisition->release_outcome == phase::ok)
                report_successor(*acquisition, acquisition->release_requested, " was released");
            if (acquisition->last_valid > 0)
                report_successor(*acquisition, acquisition->last_valid, " still tested true");
        }
    }
}

}  // namespace tranca::faults_test
