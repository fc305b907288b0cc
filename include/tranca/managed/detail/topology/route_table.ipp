#include <tranca/managed/detail/topology/route_table.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

#include <fmt/format.h>

#include <tranca/managed/detail/system/system.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// CLUSTER SLOTS is expensive and DNS answers are cached, so both are polled less often than sentinels.
constexpr int slow_refresh_factor = 5;

// A poll that starts this late shows that the process was paused, or had stopped polling.
constexpr milliseconds max_poll_delay{500};

constexpr milliseconds max_subscription_wait{50};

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
      follows_dns_(where.servers == endpoint::deployment::single),
      check_every_(where.check_every),
      refresh_every_(refresh_interval(where)),
      longest_stale_wait_(longest_stale_wait(where)),
      longest_round_(3 * discovery_timeout(where)) {}

// Ages are measured at `wanted.since` rather than `now`, so that one discovery satisfies a request however slow it is.
route_decision route_table::decide(const route_request& wanted, time_point now) {
    was_used_ = true;
    is_dormant_ = false;
    const auto* const master = current_.map.master_of(wanted.slot);
    if (master == nullptr) return decide_without_master(wanted);

    // A new connection may reach another server that has taken over the address.
    auto& state = suspicions_.at(*master);
    const bool may_connect = !failure_ && !current_.is_provisional && has_recent_result(wanted);
    if (!wanted.has_connection && !may_connect && !is_suspect(state)) suspect(state, now);
    if (!wanted.needs_confirmation) return is_suspect(state) ? route_decision::send_unconfirmed : route_decision::send;
    if (is_suspect(state)) {
        if (failure_ && has_recent_result(wanted)) throw *failure_;
        request_discovery(state.has_failed || failure_.has_value());
        return route_decision::wait;
    }
    if (is_stale(wanted)) return wait_at_most_until(deadline_after(longest_stale_wait_, wanted.since), wanted, now);
    return wait_at_most_until(subscription_wait_ends_at_, wanted, now);
}

// The discovery that the request waits for is already due or running.
route_decision route_table::wait_at_most_until(time_point end, const route_request& wanted, time_point now) noexcept {
    end = std::min(end, deadline_after(wanted.max_stale_wait, wanted.since));
    if (now >= end) return route_decision::send;
    stale_wait_ends_at_ = std::min(stale_wait_ends_at_, end);
    return route_decision::wait;
}

// The backoff protects the sentinels and nodes during an outage. It does not apply to a request for a healthy shard, or
// to DNS, where a round costs no more than the connection attempt that it precedes.
void route_table::request_discovery(bool is_for_failed_route) noexcept {
    const bool backs_off = is_for_failed_route && !follows_dns_;
    requested_at_ = std::min(requested_at_, pause_ends_at_);
    if (!backs_off) requested_at_ = std::min(requested_at_, ended_at_ + discovery_pause);
}

route_decision route_table::decide_without_master(const route_request& wanted) {
    lacks_slot_ = !current_.map.empty();
    if (!has_recent_result(wanted)) {
        request_discovery(/*is_for_failed_route=*/true);
        return route_decision::wait;
    }
    if (failure_) throw *failure_;
    throw error(errc::cluster_down, fmt::format("no node of {} serves slot {}", name_, wanted.slot));
}

bool route_table::has_recent_result(const route_request& wanted) const noexcept {
    return wanted.since < ended_at_ + discovery_pause;
}

// A round that has started on time may be slow, but none takes longer than longest_round_ unless the process is paused.
bool route_table::is_stale(const route_request& wanted) const noexcept {
    const auto overdue_at = deadline_after(max_poll_delay, poll_at_);
    if (wanted.since <= overdue_at) return false;
    const bool has_started_on_time = is_discovering_ && started_at_ <= overdue_at;
    return !has_started_on_time || wanted.since > deadline_after(longest_round_, started_at_);
}

void route_table::on_server_failure(const address& server, time_point now) noexcept {
    const auto entry = suspicions_.find(server);
    if (entry == suspicions_.end()) return;
    entry->second.has_failed = true;
    suspect(entry->second, now);
    if (outage_rounds_ == 0) pause_ends_at_ = std::min(pause_ends_at_, now);
}

void route_table::on_subscribed(time_point now) noexcept {
    subscription_round_ = round_ + 1;
    subscription_wait_ends_at_ = now + max_subscription_wait;
    requested_at_ = std::min(requested_at_, now);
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

void route_table::refresh_by(time_point when) noexcept { refresh_at_ = std::min(refresh_at_, when); }

route_table::time_point route_table::next_time() const noexcept {
    if (is_discovering_) return stale_wait_ends_at_;
    if (is_dormant_) return time_point::max();
    const auto background_round_at = std::max(pause_ends_at_, std::min(poll_at_, refresh_at_));
    return std::min(requested_at_, background_round_at);
}

bool route_table::on_timer(bool is_in_use, time_point now) noexcept {
    assert(now >= next_time());
    if (is_discovering_) {
        stale_wait_ends_at_ = time_point::max();
        return false;
    }
    // A recent request may be about to produce a lock, so the client counts as idle only after a quiet interval.
    is_dormant_ = !is_in_use && !was_used_;
    was_used_ = false;
    if (is_dormant_) return false;
    cause_ = cause_at(now);
    refresh_at_ = time_point::max();  // Anything that happens from now on needs another round.
    is_discovering_ = true;
    started_at_ = now;
    ++round_;
    return true;
}

bool route_table::has_usable_routes() const noexcept {
    const bool has_suspect_route =
        std::ranges::any_of(suspicions_, [this](const auto& entry) { return is_suspect(entry.second); });
    return !has_suspect_route && !current_.map.empty() && !lacks_slot_;
}

discovery_cause route_table::cause_at(time_point now) const noexcept {
    if (!has_usable_routes() || is_stale({.since = now})) return discovery_cause::doubt;
    const bool has_hint = refresh_at_ != time_point::max() || failure_;
    return has_hint ? discovery_cause::hint : discovery_cause::poll;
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
    ended_at_ = std::min(now, deadline_after(longest_round_, started_at_));
    const auto backoff = discovery_pause * (1 << std::min(outage_rounds_ / 4, 3U));  // Doubles every 4 rounds, 3 times.
    pause_ends_at_ = ended_at_ + std::max(discovery_pause, jittered(backoff, jitter));
    poll_at_ = requested_at_ = stale_wait_ends_at_ = time_point::max();
    // A failed round may have refused a new address, which other clients will use as soon as it is ready.
    const bool may_move_soon = current_.is_provisional || (follows_dns_ && failure_.has_value());
    const auto interval = may_move_soon ? check_every_ : refresh_every_;
    if (interval != milliseconds::max())
        poll_at_ = std::max(pause_ends_at_, deadline_after(jittered(interval, jitter), ended_at_));

    if (subscription_round_ > round_) requested_at_ = now;
    else subscription_wait_ends_at_ = time_point::min();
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail
