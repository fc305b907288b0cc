// C6 and C7: waits end, and the results that a holder gets are true.
#include <algorithm>
#include <tuple>

#include "faults/evidence.hpp"

namespace tranca::faults_test {

namespace {

std::string in_ms(instant time) { return std::to_string(time / per_ms) + " ms"; }

bool exclude_each_other(const attempt& one, const attempt& other) {
    if (one.permits.empty()) return !(one.shared && other.shared);
    return std::ranges::any_of(one.permits, [&](std::int64_t number) {
        return std::ranges::find(other.permits, number) != other.permits.end();
    });
}

}  // namespace

std::vector<idle_span> idle_spans(const attempts& of_one_lock, std::int64_t limit) {
    std::vector<std::tuple<instant, std::int64_t, std::int64_t>>
        steps;  // when; by how much more is held, and waited for
    for (const auto& one : of_one_lock) {
        const auto from = one.granted() ? one.replied : one.asked;
        if (one.outcome != phase::failed) {
            steps.emplace_back(from, one.weight(), 0);
            if (one.free_by != never) steps.emplace_back(std::max(one.free_by, from), -one.weight(), 0);
        }
        if (one.wait == 0 || one.outcome == phase::unknown) continue;
        steps.emplace_back(one.asked, 0, 1);
        steps.emplace_back(one.replied, 0, -1);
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
        for (const auto& one : all) {
            const auto until = one.asked + (one.wait + of.by.lateness.count()) * per_ms;
            // One that never returned is late if the history goes on for long enough.
            const auto end = std::min({one.replied, one.died, of.all.back().time});
            if (end <= until) continue;
            const auto late = end - until - of.stopped(one.process, one.asked, end) - of.stalled(one.asked, end);
            if (late > 0) report(lock, one.asked, one.id + " returned " + in_ms(late) + " too late");
        }
        const auto longest = of.by.idle.count() * per_ms;
        for (const auto& span : idle_spans(all, of.by.limit))
            if (span.length > longest && span.length - of.stalled(span.from, span.from + span.length) > longest)
                report(lock, span.from, "free for " + in_ms(span.length) + " while somebody waited");
    }
}

void check_results(const evidence& of, const reporter& report) {
    for (const auto& [lock, all] : of.locks) {
        std::vector<const attempt*> granted;
        for (const auto& one : all)
            if (one.granted()) granted.push_back(&one);
        std::ranges::sort(granted, {}, &attempt::replied);
        // Was it certainly granted to somebody else between this grant and that moment?
        const auto report_successor = [&, &lock = lock](const attempt& one, instant before, const char* what) {
            const auto first = std::ranges::upper_bound(granted, one.replied, {}, &attempt::replied);
            const auto found = std::find_if(first, granted.end(), [&](const attempt* next) {
                return next->replied >= before || (next->fence > one.fence && exclude_each_other(one, *next));
            });
            if (found != granted.end() && (*found)->replied < before)
                report(lock, before, one.id + what + ", after a grant to " + (*found)->id);
        };
        for (const auto* one : granted) {
            if (one->revived != never) report(lock, one->revived, one->id + " was extended after its end");
            if (one->fence == 0) continue;
            if (one->release_outcome == phase::ok) report_successor(*one, one->release_asked, " was released");
            if (one->last_valid > 0) report_successor(*one, one->last_valid, " said that it holds");
        }
    }
}

}  // namespace tranca::faults_test
