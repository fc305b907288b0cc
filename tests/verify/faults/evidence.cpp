#include "verify/faults/evidence.hpp"

#include <algorithm>
#include <unordered_map>

namespace tranca::faults_test {

namespace {

void apply_acquire(attempt& acquisition, const record& line) {
    acquisition.shared = line.shared;
    if (line.phase == phase::invoked) {
        acquisition.requested = line.time;
        acquisition.lease = line.lease;
        acquisition.wait = line.wait;
        return;
    }
    acquisition.replied = line.time;
    acquisition.outcome = line.phase;
    acquisition.busy = line.why == "busy";
    acquisition.fence = line.fence;
    acquisition.is_permit = line.is_permit;
    acquisition.wall = line.wall;
    acquisition.valid_until = line.valid_until;
}

void apply_record(attempt& acquisition, const record& line) {
    const bool is_invoked = line.phase == phase::invoked;
    switch (line.operation) {
    case op::acquire: return apply_acquire(acquisition, line);
    case op::extend:
        if (is_invoked) acquisition.extension_requested = line.time;
        if (line.phase == phase::failed) acquisition.valid_until = std::min(acquisition.valid_until, line.time);
        if (line.phase != phase::ok) return;
        if (acquisition.extension_requested > acquisition.valid_until) acquisition.revived = line.time;
        acquisition.valid_until = std::max(acquisition.valid_until, line.valid_until);
        return;
    case op::check:
        if (line.phase != phase::ok) return;
        acquisition.last_valid = std::max(acquisition.last_valid, line.time);
        acquisition.valid_until = std::max(acquisition.valid_until, line.valid_until);
        return;
    case op::release:
        if (is_invoked) {
            acquisition.release_requested = std::min(acquisition.release_requested, line.time);
            return;
        }
        acquisition.released = line.time;
        acquisition.release_outcome = line.phase;
        return;
    default: return;
    }
}

void compute_end_times(attempt& acquisition) {
    acquisition.held_until = std::min({acquisition.valid_until, acquisition.release_requested, acquisition.died});
    const auto lease = (acquisition.lease + 1) * per_ms;
    if (acquisition.outcome == phase::failed) {
        acquisition.free_by = acquisition.replied;
    } else if (acquisition.released != never && acquisition.release_outcome != phase::unknown) {
        acquisition.free_by = acquisition.released;
    } else {  // the lease expires at most one TTL after the client's last activity
        const auto last_activity =
            acquisition.granted() ? std::max(acquisition.valid_until, acquisition.replied) : acquisition.replied;
        const auto latest = std::min(last_activity, acquisition.died);
        acquisition.free_by = latest == never ? never : latest + lease;
    }
}

}  // namespace

evidence::evidence(const history& records, const rules& active_rules) : all{records}, by{active_rules} {
    attempts acquisitions;
    std::unordered_map<std::string, std::size_t> index_of;
    std::unordered_map<std::int64_t, instant> deaths;
    for (const auto& line : all) {
        if (line.operation == op::nemesis && line.attempt == "kill") deaths.emplace(line.target, line.time);
        if (line.operation == op::nemesis && line.attempt == "stall")
            stalls_.push_back({line.time, line.time + line.value});
        if (line.operation == op::nemesis && line.attempt == "failover")
            failovers.push_back({line.time, line.time + line.value});
        if (line.operation > op::check) continue;
        const auto [position, is_new] = index_of.try_emplace(line.attempt, acquisitions.size());
        if (is_new) acquisitions.push_back({.lock = line.lock, .id = line.attempt, .process = line.process});
        apply_record(acquisitions[position->second], line);
    }
    std::ranges::stable_sort(acquisitions, {}, &attempt::requested);
    for (auto& acquisition : acquisitions) {
        if (const auto death = deaths.find(acquisition.process); death != deaths.end())
            acquisition.died = death->second;
        compute_end_times(acquisition);
        locks[acquisition.lock].push_back(std::move(acquisition));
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
    for (const auto& stall : stalls_) {
        sum += std::max<instant>(std::min(to, stall.to) - std::max(from, stall.from), 0);
    }
    return sum;
}

}  // namespace tranca::faults_test
