#include <tranca/managed/detail/topology/sentinel_policy.hpp>

#include <fmt/format.h>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

using sentinel_query = query<sentinel_answer>;

// The other healthy sentinels get this long despite a majority, because one of them may be ahead in a failover.
constexpr milliseconds straggler_grace_period{50};

// A failover always raises the epoch. A minority that names another master without one is stale, foreign or recreated,
// and is followed only after the current master has failed for this many rounds.
constexpr unsigned rounds_to_trust_minority = 20;

bool lists_id(const std::vector<discovery_source>& sentinels, const std::string& id) {
    return std::ranges::find(sentinels, id, &discovery_source::id) != sentinels.end();
}

bool knows_any(const sentinel_answer& answer, const std::vector<discovery_source>& sentinels) {
    return lists_id(sentinels, answer.id) ||
           std::ranges::any_of(answer.peers, [&](const auto& peer) { return lists_id(sentinels, peer.id); });
}

bool may_share_group(const sentinel_answer& first, const sentinel_answer& second) {
    if (first.peers.empty() && second.peers.empty()) return true;
    return first.master == second.master || knows_any(first, second.peers) || knows_any(second, first.peers);
}

// A name may have IPv4 and IPv6 addresses for sentinels that listen on only one kind. The other kind is not counted.
bool counts_as_seed(const sentinel_query& sent, const sentinel_policy::query_list& queries) {
    const auto has_answer_over = [&](bool ipv6) {
        return std::ranges::any_of(queries, [&](const sentinel_query& other) {
            return other.answer && other.source.name == sent.source.name && other.source.is_ipv6() == ipv6;
        });
    };
    return sent.source.is_seed && (has_answer_over(sent.source.is_ipv6()) || !has_answer_over(!sent.source.is_ipv6()));
}

bool was_asked(const discovery_source& sentinel, const sentinel_policy::query_list& queries) {
    return std::ranges::any_of(queries, [&](const sentinel_query& sent) {
        return sent.is_sent() && sent.source.address() == sentinel.address();
    });
}

}  // namespace

// Returns whether a sentinel may belong to the group that was used last, so that their epochs can be compared.
bool sentinel_policy::is_familiar(const sentinel_answer& answer) const {
    return learned_.empty() || knows_any(answer, learned_);
}

bool sentinel_policy::has_other_id(const sentinel_query& sent) const {
    if (sent.source.is_seed) return false;
    return sent.answer->id.empty() ? !knows_any(*sent.answer, learned_) : sent.answer->id != sent.source.id;
}

// A seed appears stale if its epoch has gone back, or if it is the only one and still names a master that has failed.
// A minority that names another master needs a second opinion too.
bool sentinel_policy::needs_learned(const query_list& queries) const {
    const auto is_seed_answer = [](const sentinel_query& sent) { return sent.source.is_seed && sent.answer; };
    const auto answers = std::ranges::count_if(queries, is_seed_answer);
    const auto seeds = std::ranges::count_if(queries, [&](const auto& sent) { return counts_as_seed(sent, queries); });
    const auto appears_stale = [&](const sentinel_answer& answer) {
        if (2 * answers <= seeds && answer.master != master_) return true;
        if (!is_familiar(answer)) return false;
        return answer.epoch.value_or(0) < epoch_ || (has_master_failed_ && answers == 1 && answer.master == master_);
    };
    return std::ranges::all_of(queries,
                               [&](const auto& sent) { return !is_seed_answer(sent) || appears_stale(*sent.answer); });
}

round_step sentinel_policy::next_step(const query_list& queries, clock::time_point now) const {
    const bool uses_learned = needs_learned(queries);
    bool are_seeds_done = true;
    auto hedge_at = clock::time_point::min();
    for (std::size_t index = 0; index < queries.size(); ++index) {
        const auto& sent = queries[index];
        if (!sent.source.is_seed) continue;
        if (!sent.is_sent()) return send_query{index};
        are_seeds_done = are_seeds_done && sent.has_ended();
        if (sent.expects_answer()) hedge_at = std::max(hedge_at, sent.sent_at + hedge_delay);
    }
    // Learned sentinels are asked early, so that their answers are ready when the seeds time out.
    const auto unsent = std::ranges::find(queries, false, &query_state::is_sent);
    if (uses_learned && unsent != queries.end()) {
        if (now < hedge_at) return await_answers{hedge_at};
        return send_query{static_cast<std::size_t>(unsent - queries.begin())};
    }
    if (uses_learned ? std::ranges::all_of(queries, &query_state::has_ended) : are_seeds_done) return end_round{};
    if (uses_learned && !are_seeds_done) return await_answers{};

    const auto best = leaders(valid_votes(queries));
    if (best.size() != 1 || best.front().epoch < epoch_ || !has_majority(best.front(), queries)) return await_answers{};
    const auto until = answers_due_at(queries, straggler_grace_period);
    return now < until ? round_step{await_answers{until}} : end_round{};
}

sentinel_policy::vote_list sentinel_policy::valid_votes(const query_list& queries) const {
    const bool uses_learned = needs_learned(queries);
    vote_list votes;
    for (const auto& sent : queries)
        if (sent.answer && (sent.source.is_seed || uses_learned) && !has_other_id(sent)) votes.push_back(&sent);
    return without_other_groups(std::move(votes));
}

// Another group with the same master name may have taken over a seed's address, and its epochs mean nothing here.
// The larger group wins, and then the one that was used before.
sentinel_policy::vote_list sentinel_policy::without_other_groups(vote_list votes) const {
    const auto all = votes;
    const auto strength = [&](const sentinel_answer& answer) {
        const auto is_ally = [&](const auto* vote) { return may_share_group(answer, *vote->answer); };
        return std::pair{std::ranges::count_if(all, is_ally), !answer.peers.empty() && knows_any(answer, learned_)};
    };
    std::erase_if(votes, [&](const auto* vote) {
        return std::ranges::any_of(all, [&](const auto* rival) {
            return !may_share_group(*vote->answer, *rival->answer) &&
                   strength(*rival->answer) > strength(*vote->answer);
        });
    });
    return votes;
}

// Returns the masters with the highest epoch and then the most votes. In a tie, the current master comes first.
std::vector<sentinel_policy::candidate> sentinel_policy::leaders(const vote_list& votes) const {
    const bool has_epochs =
        std::ranges::all_of(votes, [](const auto* vote) { return vote->answer->epoch.has_value(); });
    std::vector<candidate> candidates;
    for (const auto* const vote : votes) {
        auto named = std::ranges::find(candidates, vote->answer->master, &candidate::master);
        if (named == candidates.end()) named = candidates.insert(named, {vote->answer->master});
        if (has_epochs) named->epoch = std::max(named->epoch, *vote->answer->epoch);
        named->votes.push_back(vote);
    }
    if (candidates.empty()) return {};
    const auto rank = [](const candidate& named) { return std::pair{named.epoch, named.votes.size()}; };
    const auto best = rank(*std::ranges::max_element(candidates, {}, rank));
    std::erase_if(candidates, [&](const candidate& named) { return rank(named) < best; });
    const auto current =
        std::ranges::find_if(candidates, [&](const candidate& named) { return named.master == master_; });
    if (current != candidates.end()) std::iter_swap(current, candidates.begin());
    return candidates;
}

// A sentinel with a lower epoch counts for the leader, because it will adopt the newer configuration.
bool sentinel_policy::has_majority(const candidate& leader, const query_list& queries) const {
    const bool uses_learned = needs_learned(queries);
    std::size_t sources = 0, support = 0;
    for (const auto& sent : queries) {
        if (sent.source.is_seed ? !counts_as_seed(sent, queries) : !uses_learned) continue;
        ++sources;
        if (!sent.answer || has_other_id(sent) || !may_share_group(*sent.answer, *leader.votes.front()->answer))
            continue;
        if (sent.answer->master == leader.master || sent.answer->epoch.value_or(0) < leader.epoch) ++support;
    }
    return 2 * support > sources;
}

sentinel_policy::decision sentinel_policy::conclude(const query_list& queries, const role_check& check_role) {
    const auto best = leaders(valid_votes(queries));
    if (best.empty()) throw failure(queries, {});
    const auto& first = best.front();
    const bool is_newer = first.epoch > epoch_ && is_familiar(*first.votes.front()->answer);
    if (master_ && best.size() == 1 && (first.master == master_ || is_newer)) return accept(first, queries);

    std::map<address, error> rejected;
    for (const auto& named : best) {
        // A minority must not lead the client away from a master that works, or that has only paused.
        if (master_ && named.master != master_ && !has_majority(named, queries)) {
            const bool is_master_working = !rejected.contains(*master_) && !check_role(*master_);
            doubtful_rounds_ = is_master_working ? 0 : doubtful_rounds_ + 1;
            const auto rounds_needed =
                reports_epochs_ || named.votes.front()->answer->epoch ? rounds_to_trust_minority : 1;
            if (doubtful_rounds_ < rounds_needed) throw failure(queries, rejected);
        }
        const auto problem = check_role(named.master);
        if (!problem) return accept(named, queries);
        rejected.emplace(named.master, *problem);
    }
    // Wrong credentials or settings are the same for every server.
    if (const auto& problem = rejected.at(best.back().master); !may_differ_elsewhere(problem.reason())) throw problem;
    throw failure(queries, rejected);
}

bool sentinel_policy::disputes_master(const query_list& queries) const {
    const auto best = leaders(valid_votes(queries));
    if (!master_ || best.empty() || best.front().master == master_) return false;
    const auto& first = best.front();
    return has_majority(first, queries) || (first.epoch >= epoch_ && is_familiar(*first.votes.front()->answer));
}

sentinel_policy::decision sentinel_policy::accept(const candidate& winner, const query_list& queries) {
    decision result{winner.master, {}};
    std::vector<discovery_source> learned;
    const auto learn = [&](const discovery_source& sentinel, const std::string& id) {
        if (id.empty() || lists_id(learned, id) || learned.size() == max_learned_sources) return;
        learned.push_back({.name = sentinel.name, .resolved = sentinel.resolved, .id = id});
    };
    for (const auto* const vote : winner.votes) {
        result.announcers.push_back(vote->source);
        learn(vote->source, vote->answer->id);  // This address also works during a DNS outage.
    }
    for (const auto* const vote : winner.votes) {
        for (const auto& peer : vote->answer->peers) {
            learn(peer, peer.id);
            if (!peer.is_down && !was_asked(peer, queries)) result.announcers.push_back(peer);
        }
    }
    doubtful_rounds_ = 0;
    master_ = winner.master;
    epoch_ = winner.epoch;
    reports_epochs_ = winner.votes.front()->answer->epoch.has_value();
    learned_ = std::move(learned);
    return result;
}

error sentinel_policy::failure(const query_list& queries, const std::map<address, error>& rejected) const {
    std::vector<query_state> outcomes;
    for (const auto& sent : queries) {
        auto& reason = outcomes.emplace_back(sent).failure;
        if (!sent.answer) continue;
        const auto& master = sent.answer->master;
        if (has_other_id(sent)) reason = error{errc::connect_failed, "it does not have the expected sentinel ID"};
        else if (rejected.contains(master)) reason = rejected.at(master);
        else
            reason = error{errc::connect_failed, fmt::format("it names {}, but may be out of date", printable(master))};
    }
    return discovery_error(where_, outcomes);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
