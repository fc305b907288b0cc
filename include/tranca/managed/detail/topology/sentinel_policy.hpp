#pragma once

// Decides which sentinels to ask, and which master to believe when they disagree.
//
// All seeds are asked at once, and the highest config-epoch wins. Sentinels learned from earlier answers count only if
// the seeds do not answer or appear stale, and only if they prove their identity, because addresses are reused.
//
// Source: Redis documentation, "Sentinel client spec" and "Configuration epochs". No I/O. Not thread-safe.

#include <functional>

#include <tranca/managed/detail/topology/query.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Only the master is required, because an ACL may deny the commands for the rest.
struct sentinel_answer {
    endpoint::address master;
    std::optional<std::uint64_t> epoch{};
    std::string id{};
    std::vector<discovery_source> peers{};
};

class sentinel_policy {
public:
    using address = endpoint::address;
    using query_list = std::vector<query<sentinel_answer>>;

    /// Returns why a server cannot be used as the master, or nothing if it can.
    using role_check = std::function<std::optional<error>(const address& server)>;

    struct decision {
        address master;

        /// The sentinels that can be expected to announce its failover. Those that named it come first, and there is at
        /// least one. Their healthy peers follow if they were not asked, as happens when DNS answers rotate.
        std::vector<discovery_source> announcers;
    };

    explicit sentinel_policy(endpoint where) : where_(std::move(where)) {}

    void begin_round(bool has_master_failed) noexcept { has_master_failed_ = has_master_failed; }

    [[nodiscard]] const std::vector<discovery_source>& learned_sources() const noexcept { return learned_; }
    [[nodiscard]] round_step next_step(const query_list& queries, clock::time_point now) const;

    /// Picks the master at the end of a round. `check_role` is called only if the answers leave a doubt.
    /// @throws error if the answers name no master that can be trusted.
    [[nodiscard]] decision conclude(const query_list& queries, const role_check& check_role);

    /// Returns whether the answers name another master and are not provably stale or foreign. If conclude() fails
    /// nevertheless, the current master must not be used for acquires.
    [[nodiscard]] bool disputes_master(const query_list& queries) const;

private:
    using vote_list = std::vector<const query<sentinel_answer>*>;

    struct candidate {
        address master;
        std::uint64_t epoch = 0;
        vote_list votes{};
    };

    [[nodiscard]] bool is_familiar(const sentinel_answer& answer) const;
    [[nodiscard]] bool has_other_id(const query<sentinel_answer>& sent) const;
    [[nodiscard]] bool needs_learned(const query_list& queries) const;
    [[nodiscard]] vote_list valid_votes(const query_list& queries) const;
    [[nodiscard]] vote_list without_other_groups(vote_list votes) const;
    [[nodiscard]] std::vector<candidate> leaders(const vote_list& votes) const;
    [[nodiscard]] bool has_majority(const candidate& leader, const query_list& queries) const;
    [[nodiscard]] decision accept(const candidate& winner, const query_list& queries);
    [[nodiscard]] error failure(const query_list& queries, const std::map<address, error>& rejected) const;

    const endpoint where_;
    std::optional<address> master_;
    bool reports_epochs_ = false;  // False if the ACL of the current group denies SENTINEL MASTER.
    std::uint64_t epoch_ = 0;  // A lower epoch only calls for more care, because a recreated deployment starts at 0.
    std::vector<discovery_source> learned_;
    unsigned doubtful_rounds_ = 0;
    bool has_master_failed_ = false;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
