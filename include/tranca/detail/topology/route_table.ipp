#include <tranca/detail/topology/route_table.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

#include <fmt/format.h>

#include <tranca/detail/system/system.hpp>

namespace tranca::inline v2_1::detail {

namespace {

// CLUSTER SLOTS is expensive and DNS answers are cached, so both are polled less often than sentinels.
constexpr int slow_refresh_factor = 5;

// A slow resolver must not fail acquires on a working connection.
milliseconds longest_stale_wait(const endpoint& where) {
    return where.servers == endpoint::deployment::single ? where.command_timeout / 2 : milliseconds::max();
}

milliseconds jittered(milliseconds interval, double jitter) { return ceil_milliseconds(interval * (1 - jitter / 4)); }

milliseconds refresh_interval(const endpoint& where) {
    if (where.check_every == milliseconds::zero()) return milliseconds::max();
    return where.check_every * (where.servers == endpoint::deployment::sentinel ? 1 : slow_refresh_factor);
}

std::vector<endpoint::address> masters_only_in(const slot_map& map, const slot_map& other) {
    auto masters = map.masters();
    std::erase_if(masters, [&](const endpoint::address& master) { return other.has_master(master); });
    return masters;
}

}  // namespace

// "localhost" always means the loopback interface (RFC 6761).
bool needs_discovery(const endpoint& where) noexcept {
    if (where.servers != endpoint::deployment::single) return true;
    return where.kind != endpoint::transport::unix_socket && where.check_every > milliseconds::zero() &&
           where.host != "localhost" && !os::is_ip_address(where.host);
}

route_table::route_table(const endpoint& where)
    : name_(where.printable()),
      stale_after_(where.check_every > milliseconds::zero() ? milliseconds{where.check_every} : milliseconds::max()),
      refresh_every_(refresh_interval(where)),
      longest_stale_wait_(longest_stale_wait(where)),
      discovery_timeout_(discovery_timeout(where)) {}

// Ages are measured at `wanted.since` rather than `now`, so that one discovery satisfies a request however slow it is.
route_decision route_table::decide(const route_request& wanted, time_point now) {
    was_used_ = true;
    if (wanted.since >= refresh_at_) request_discovery();
    const auto* const master = current_.map.master_of(wanted.slot);
    if (master == nullptr) return decide_without_master(wanted);

    // A new connection may reach another server that has taken over the address.
    auto& state = suspicions_.at(*master);
    if (!wanted.last_reply && !is_suspect(state) && (failure_ || !has_recent_result(wanted))) suspect(state, now);
    if (!wanted.needs_confirmation) return is_suspect(state) ? route_decision::send_unconfirmed : route_decision::send;
    if (is_suspect(state)) {
        if (failure_ && has_recent_result(wanted)) throw *failure_;
        request_discovery();
        return route_decision::wait;
    }
    const auto wait_ends_at = deadline_after(std::min(longest_stale_wait_, wanted.max_stale_wait), wanted.since);
    if (!is_stale(wanted) || now >= wait_ends_at) return route_decision::send;
    request_discovery();
    stale_wait_ends_at_ = std::min(stale_wait_ends_at_, wait_ends_at);
    return route_decision::wait;
}

route_decision route_table::decide_without_master(const route_request& wanted) {
    lacks_slot_ = !current_.map.empty();
    if (!has_recent_result(wanted)) {
        request_discovery();
        return route_decision::wait;
    }
    if (failure_) throw *failure_;
    throw error(errc::cluster_down, fmt::format("no node of {} serves slot {}", name_, wanted.slot));
}

bool route_table::has_recent_result(const route_request& wanted) const noexcept {
    return wanted.since < ended_at_ + discovery_pause;
}

// A former master replies too, so replies keep a route fresh only while background discovery keeps up.
bool route_table::is_stale(const route_request& wanted) const noexcept {
    const auto oldest_proof = deadline_after(-stale_after_, wanted.since);
    if (ended_at_ >= oldest_proof || has_recent_result(wanted)) return false;
    return wanted.last_reply < oldest_proof || deadline_after(discovery_timeout_, refresh_at_) < oldest_proof;
}

void route_table::on_server_failure(const address& server, time_point now) noexcept {
    const auto entry = suspicions_.find(server);
    if (entry == suspicions_.end()) return;
    entry->second.has_failed = true;
    suspect(entry->second, now);
}

void route_table::suspect(suspicion& state, time_point now) noexcept {
    state.until_round = round_ + 1;
    refresh_by(now);
}

void route_table::on_moved(const redirect& moved, time_point now) {
    const auto* const master = current_.map.master_of(moved.slot);
    if (master != nullptr && *master == moved.to) return;
    suspicions_.try_emplace(moved.to);
    current_.map.learn_moved(moved.slot, moved.to);
    has_moved_slots_ = true;
    if (is_discovering_) newer_moves_.push_back(moved);
    refresh_by(now);  // Other slots have often moved as well.
}

void route_table::refresh_by(time_point when) noexcept {
    refresh_at_ = std::min(refresh_at_, when);
    check_use_at_ = std::min(check_use_at_, when);
}

route_table::time_point route_table::next_time() const noexcept {
    if (is_discovering_) return stale_wait_ends_at_;
    return std::max(pause_ends_at_, is_requested_ ? time_point::min() : check_use_at_);
}

bool route_table::on_timer(bool is_in_use, time_point now) noexcept {
    assert(now >= next_time());
    if (is_discovering_) {
        stale_wait_ends_at_ = time_point::max();
        return false;
    }
    // A recent request may be about to produce a lock, so the client counts as idle only after a quiet interval.
    check_use_at_ = std::exchange(was_used_, false) ? deadline_after(refresh_every_, now) : time_point::max();
    if (!std::exchange(is_requested_, false) && !is_in_use) return false;
    is_discovering_ = true;
    started_at_ = now;
    ++round_;
    return true;
}

std::optional<topology_change> route_table::on_discovered(topology found, double jitter, time_point now) {
    assert(!found.map.empty());
    for (const auto& moved : newer_moves_)
        found.map.learn_moved(moved.slot, moved.to);
    auto change = change_to(found);
    outage_rounds_ = change || failed_servers().empty() ? 0 : outage_rounds_ + 1;
    std::map<address, suspicion> remaining;
    for (const auto& master : found.map.masters()) {
        const auto entry = suspicions_.find(master);
        remaining[master] =
            entry != suspicions_.end() && entry->second.until_round > round_ ? entry->second : suspicion{};
    }
    suspicions_ = std::move(remaining);
    current_ = std::move(found);
    failure_.reset();
    lacks_slot_ = has_moved_slots_ = false;
    confirmed_round_ = round_;
    end_discovery(jitter, now);
    return change;
}

void route_table::on_discovery_failed(const error& failure, double jitter, time_point now) noexcept {
    failure_ = failure;
    ++outage_rounds_;
    end_discovery(jitter, now);
}

void route_table::end_discovery(double jitter, time_point now) noexcept {
    assert(is_discovering_ && jitter >= 0 && jitter <= 1);
    is_discovering_ = false;
    // If discovery took far longer than it may, the process was paused and the result is already old.
    ended_at_ = std::min(now, deadline_after(3 * discovery_timeout_, started_at_));
    const auto backoff = discovery_pause * (1 << std::min(outage_rounds_ / 4, 3U));  // Doubles every 4 rounds, 3 times.
    pause_ends_at_ = ended_at_ + std::max(discovery_pause, jittered(backoff, jitter));
    refresh_at_ = check_use_at_ = stale_wait_ends_at_ = time_point::max();
    if (refresh_every_ != milliseconds::max()) refresh_by(deadline_after(jittered(refresh_every_, jitter), ended_at_));
    const auto is_newer = [this](const auto& entry) { return entry.second.until_round > round_; };
    if (std::ranges::any_of(suspicions_, is_newer) || !newer_moves_.empty()) refresh_by(now);
    newer_moves_.clear();
}

std::optional<topology_change> route_table::change_to(const topology& found) const {
    if (current_.map.empty()) return std::nullopt;
    if (found.resolved != current_.resolved)
        return topology_change{
            current_.map.masters(),
            fmt::format("{}: moved from {} to {}", name_, printable(*current_.resolved), printable(*found.resolved))};
    topology_change change{masters_only_in(current_.map, found.map), name_};
    const auto has_new_id = [&](const address& master) {
        const auto id = current_.map.id_of(master);
        return !id.empty() && id != found.map.id_of(master);
    };
    change.may_have_lost_data = !change.former_masters.empty() || std::ranges::any_of(found.map.masters(), has_new_id);
    if (!change.may_have_lost_data && !has_moved_slots_ && current_.map.has_same_routes(found.map)) return std::nullopt;
    change.description += change.may_have_lost_data ? ": a master was replaced" : ": hash slots have moved";
    for (const auto& master : change.former_masters)
        change.description += "; removed " + printable(master);
    for (const auto& master : masters_only_in(found.map, current_.map))
        change.description += "; added " + printable(master);
    return change;
}

std::vector<endpoint::address> route_table::failed_servers() const {
    std::vector<address> failed;
    for (const auto& [master, state] : suspicions_)
        if (state.has_failed) failed.push_back(master);
    if (lacks_slot_) failed.emplace_back();
    return failed;
}

}  // namespace tranca::inline v2_1::detail
