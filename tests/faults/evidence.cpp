#include "faults/evidence.hpp"

#include <algorithm>
#include <unordered_map>

namespace tranca::faults_test {

namespace {

void take_acquire(attempt& one, const record& line) {
    one.shared = line.shared;
    if (line.phase == phase::invoked) {
        one.asked = line.time;
        one.lease = line.lease;
        one.wait = line.wait;
        return;
    }
    one.replied = line.time;
    one.outcome = line.phase;
    one.busy = line.why == "busy";
    one.fence = line.fence;
    one.permits = line.permits;
    one.wall = line.wall;
    one.valid_until = line.valid_until;
}

void take(attempt& one, const record& line) {
    const bool is_invoked = line.phase == phase::invoked;
    switch (line.operation) {
    case op::acquire: return take_acquire(one, line);
    case op::extend:
        if (is_invoked) one.extension_asked = line.time;
        if (line.phase == phase::failed) one.valid_until = std::min(one.valid_until, line.time);
        if (line.phase != phase::ok) return;
        if (one.extension_asked > one.valid_until) one.revived = line.time;
        one.valid_until = std::max(one.valid_until, line.valid_until);
        return;
    case op::check:
        if (line.phase != phase::ok) return;
        one.last_valid = std::max(one.last_valid, line.time);
        one.valid_until = std::max(one.valid_until, line.valid_until);
        return;
    case op::release:
        if (is_invoked) {
            one.release_asked = std::min(one.release_asked, line.time);
            return;
        }
        one.released = line.time;
        one.release_outcome = line.phase;
        return;
    default: return;
    }
}

void conclude(attempt& one) {
    one.held_until = std::min({one.valid_until, one.release_asked, one.died});
    const auto lease = (one.lease + 1) * per_ms;
    if (one.outcome == phase::failed) {
        one.free_by = one.replied;
    } else if (one.released != never && one.release_outcome != phase::unknown) {
        one.free_by = one.released;
    } else {  // it ends with its lease, which began at the latest when its client last gave a sign
        const auto last_sign = one.granted() ? std::max(one.valid_until, one.replied) : one.replied;
        const auto latest = std::min(last_sign, one.died);
        one.free_by = latest == never ? never : latest + lease;
    }
}

}  // namespace

evidence::evidence(const history& records, const rules& judged_by) : all{records}, by{judged_by} {
    attempts made;
    std::unordered_map<std::string, std::size_t> index_of;
    std::unordered_map<std::int64_t, instant> deaths;
    for (const auto& line : all) {
        if (line.operation == op::nemesis && line.attempt == "kill") deaths.emplace(line.target, line.time);
        if (line.operation > op::check) continue;
        const auto [found, is_new] = index_of.try_emplace(line.attempt, made.size());
        if (is_new) made.push_back({.lock = line.lock, .id = line.attempt, .process = line.process});
        take(made[found->second], line);
    }
    std::ranges::stable_sort(made, {}, &attempt::asked);
    for (auto& one : made) {
        if (const auto death = deaths.find(one.process); death != deaths.end()) one.died = death->second;
        conclude(one);
        locks[one.lock].push_back(std::move(one));
    }
}

instant evidence::stopped(std::int64_t process, instant from, instant to) const {
    instant sum = 0;
    instant since = never;
    const auto add_until = [&](instant end) {
        sum += std::max<instant>(std::min(end, to) - std::max(from, since), 0);
        since = never;
    };
    for (const auto& line : all) {
        if (line.operation != op::nemesis || line.target != process) continue;
        if (line.attempt == "stop") since = line.time;
        if (line.attempt == "continue" && since != never) add_until(line.time);
    }
    if (since != never) add_until(to);
    return sum;
}

instant evidence::stalled(instant from, instant to) const {
    instant sum = 0;
    for (const auto& line : all)
        if (line.operation == op::nemesis && line.attempt == "stall")
            sum += std::max<instant>(std::min(to, line.time + line.value) - std::max(from, line.time), 0);
    return sum;
}

}  // namespace tranca::faults_test
