#pragma once

// Decides which Cluster nodes to ask for the slot map, and which map to believe.
//
// Nodes are asked one after another, seeds first, because CLUSTER SLOTS is expensive. The first healthy node of the
// known Cluster normally ends the round.
//
// A map of another Cluster means either that the Cluster was replaced or that an address was reused. It is accepted
// only from a seed, and only if most seed addresses were changed in DNS, every address answers for another Cluster, or
// the known nodes have been unreachable for a long time.
//
// No I/O. Not thread-safe.

#include <map>

#include <tranca/managed/detail/topology/query.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct cluster_answer {
    slot_map map;
    bool is_down = false;  ///< The node reports cluster_state:fail, so it may be cut off from the majority.
};

class cluster_policy {
public:
    using address = endpoint::address;
    using query_list = std::vector<query<cluster_answer>>;

    explicit cluster_policy(endpoint where) : where_(std::move(where)) {}

    /// For a while, the failed masters are asked last, and so is the node whose map has led to them.
    void begin_round(const std::vector<address>& failed, clock::time_point now);

    [[nodiscard]] std::vector<discovery_source> learned_sources() const;
    [[nodiscard]] round_step next_step(const query_list& queries, clock::time_point now) const;

    /// Picks the slot map at the end of a round.
    /// @throws error if no answer can be trusted.
    [[nodiscard]] const slot_map& conclude(const query_list& queries);

private:
    enum class trust { none, seed_of_other_cluster, cluster_is_down, full };

    [[nodiscard]] trust trust_in(const query<cluster_answer>& sent) const;
    [[nodiscard]] bool resolves_into(const query<cluster_answer>& seed, const slot_map& other) const;
    [[nodiscard]] const query<cluster_answer>* repointed_seed(const query_list& queries) const;
    [[nodiscard]] const query<cluster_answer>& most_trusted(const query_list& queries) const;
    [[nodiscard]] clock::time_point demoted_until(const discovery_source& node) const;

    const endpoint where_;
    slot_map map_;
    clock::time_point round_started_at_{};
    clock::duration since_previous_round_{};
    std::optional<clock::duration> outage_;  // An estimate of how long only another Cluster has answered.
    std::optional<address> map_source_;
    std::map<address, clock::time_point> demoted_until_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
