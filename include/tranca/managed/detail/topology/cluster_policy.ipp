#include <tranca/managed/detail/topology/cluster_policy.hpp>

#include <cassert>
#include <tuple>

namespace tranca::inline TRANCA_ABI::managed::detail {

// Longer than the default cluster-node-timeout of 15 s, so that the failover is over by then.
constexpr std::chrono::seconds demotion_time{30};

// Nodes that do not answer may recover, so another Cluster replaces them only after the default cluster-node-timeout.
constexpr std::chrono::seconds outage_before_move{15};

// An idle client runs no rounds, and the nodes may have been healthy in the meantime.
constexpr clock::duration max_outage_per_round = std::chrono::seconds{3};

// Learned nodes are not asked sooner while a seed is being resolved. They would hide a change of DNS.
constexpr milliseconds dns_grace_period{500};

namespace {

// An overload of the node or of this process is no sign that the node has gone, however long it lasts.
bool reports_overload(const query_state& sent) {
    if (!sent.failure) return false;
    const auto reason = sent.failure->reason();
    return reason == errc::max_clients || reason == errc::busy_script || reason == errc::loading ||
           reason == errc::no_resources;
}

}  // namespace

void cluster_policy::begin_round(const std::vector<address>& failed, clock::time_point now) {
    since_previous_round_ = now - round_started_at_;
    round_started_at_ = now;
    std::erase_if(demoted_until_, [now](const auto& entry) { return entry.second <= now; });
    if (!failed.empty() && map_source_) demoted_until_[*map_source_] = now + demotion_time;
    for (const auto& master : failed)
        demoted_until_[master] = now + demotion_time + milliseconds{1};  // Behind the source of the map.
}

clock::time_point cluster_policy::demoted_until(const discovery_source& node) const {
    auto entry = demoted_until_.find(node.address());
    if (entry == demoted_until_.end()) entry = demoted_until_.find(node.name);
    return entry == demoted_until_.end() ? clock::time_point::min() : entry->second;
}

std::vector<discovery_source> cluster_policy::learned_sources() const {
    std::vector<discovery_source> learned;
    for (const auto* const nodes : {&map_.masters(), &map_.replicas()})
        for (const auto& node : *nodes)
            if (learned.size() < max_learned_sources) learned.push_back({node});
    return learned;
}

cluster_policy::trust cluster_policy::trust_in(const query<cluster_answer>& sent) const {
    if (!sent.answer) return trust::none;
    const auto& [map, is_down] = *sent.answer;
    const bool is_known = sent.source.is_seed ? map_.may_be_same_cluster(map) : map_.may_share_node_with(map);
    if (!map_.empty() && !is_known) return sent.source.is_seed && !is_down ? trust::seed_of_other_cluster : trust::none;
    return is_down ? trust::cluster_is_down : trust::full;
}

// Returns whether a seed address comes from DNS and belongs to the Cluster with the map `other`. An address that gives
// no answer may be a known node that is restarting, so it counts only if the maps say so.
bool cluster_policy::resolves_into(const query<cluster_answer>& seed, const slot_map& other) const {
    const auto& resolved = seed.source.resolved;
    if (!resolved) return false;
    if (seed.answer) return other.may_be_same_cluster(seed.answer->map);
    return !other.id_of(*resolved).empty() && map_.id_of(*resolved).empty();
}

// If most seed addresses come from DNS and lead to another Cluster, and none leads to the known one, then an operator
// has changed DNS, and new clients use that Cluster too. Returns one of those answers, or null.
const query<cluster_answer>* cluster_policy::repointed_seed(const query_list& queries) const {
    std::ptrdiff_t seeds = 0;
    for (const auto& sent : queries) {
        if (!sent.source.is_seed) continue;
        if (trust_in(sent) > trust::seed_of_other_cluster) return nullptr;
        ++seeds;
    }
    for (const auto& candidate : queries) {
        if (trust_in(candidate) != trust::seed_of_other_cluster) continue;
        const auto is_vote = [&](const auto& sent) { return resolves_into(sent, candidate.answer->map); };
        if (2 * std::ranges::count_if(queries, is_vote) > seeds) return &candidate;
    }
    return nullptr;
}

const query<cluster_answer>& cluster_policy::most_trusted(const query_list& queries) const {
    assert(!queries.empty());
    if (const auto* const seed = repointed_seed(queries)) return *seed;
    return *std::ranges::max_element(queries, {}, [this](const auto& sent) { return trust_in(sent); });
}

round_step cluster_policy::next_step(const query_list& queries, clock::time_point now) const {
    const auto best_trust = trust_in(most_trusted(queries));
    if (best_trust == trust::full) return end_round{};
    const auto is_open_seed = [](const query_state& sent) { return sent.source.is_seed && !sent.has_ended(); };
    if (repointed_seed(queries) != nullptr && std::ranges::none_of(queries, is_open_seed)) return end_round{};

    // The source of the last map is preferred because its connection is still open.
    const auto next = std::ranges::min_element(queries, {}, [this](const query_state& sent) {
        const auto& node = sent.source;
        return std::tuple{sent.is_sent(), demoted_until(node), !node.is_seed, sent.is_lagging,
                          node.address() != map_source_};
    });
    if (!next->is_sent()) {
        auto until = answers_due_at(queries, hedge_delay);
        for (const auto& sent : queries)
            if (!next->source.is_seed && sent.expects_answer() && sent.source.needs_resolving)
                until = std::max(until, sent.sent_at + dns_grace_period);
        if (now < until) return await_answers{until};
        return send_query{static_cast<std::size_t>(next - queries.begin())};
    }
    // While the Cluster is down, one of its nodes is usually unreachable and not worth waiting for again.
    const bool is_down = best_trust == trust::cluster_is_down;
    const bool is_over = is_down ? std::ranges::none_of(queries, &query_state::expects_answer)
                                 : std::ranges::all_of(queries, &query_state::has_ended);
    return is_over ? round_step{end_round{}} : await_answers{};
}

const slot_map& cluster_policy::conclude(const query_list& queries) {
    const auto& best = most_trusted(queries);
    const bool is_doubtful = trust_in(best) == trust::seed_of_other_cluster && repointed_seed(queries) == nullptr &&
                             std::ranges::any_of(queries, [](const auto& sent) { return !sent.answer; });
    // A round without a usable answer adds nothing to the outage, because the client's own network may be down.
    if (std::ranges::any_of(queries, reports_overload)) outage_.reset();
    else if (is_doubtful && !outage_) outage_ = clock::duration::zero();
    else if (is_doubtful) *outage_ += std::min(since_previous_round_, max_outage_per_round);
    const bool is_long_outage = outage_ && *outage_ >= outage_before_move;

    if (trust_in(best) != trust::none && (!is_doubtful || is_long_outage)) {
        outage_.reset();
        map_source_ = best.source.address();
        return map_ = slot_map{best.answer->map};
    }
    std::vector<query_state> outcomes;
    for (const auto& sent : queries) {
        outcomes.push_back(sent);
        if (sent.answer) outcomes.back().failure = error{errc::connect_failed, "it belongs to another Cluster"};
    }
    throw discovery_error(where_, outcomes);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
