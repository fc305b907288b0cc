#pragma once

// Finds the server of a hash slot: the master that sentinels name, or a node of a Cluster. A single server has all slots.
//
//     router servers{endpoint::parse("redis-cluster://n1,n2")};
//     auto found = servers.find(hash_slot("account:7"), deadline);
//     servers.learn(moved);  servers.suspect(found.server);         // MOVED; a lost connection, READONLY, CLUSTERDOWN
//
// One thread at a time searches, at most every 50 ms. In a Cluster the others use the old slot map; with Sentinel they wait
// while the master is suspect. Sentinels and nodes that do not reply are asked last.
// A search checks each master that a sentinel names once, with ROLE. Every `check_every` one thread asks a sentinel
// again, while the others go on. A sentinel that does not reply is no reason to leave the master.
// Not guaranteed: that the slot map is still right when it is used. Then a node replies with MOVED, a replica with READONLY.
// Thread-safe. A child after fork() creates its own.

#include <condition_variable>
#include <mutex>

#include <tranca/detail/net/connection.hpp>

namespace tranca::detail {

class router {
public:
    using address = endpoint::address;

    explicit router(const endpoint& where);

    struct route {
        address server;
        std::optional<connection> redis{};  ///< To this server, if this call has just checked that it is a master.
    };

    /// Searches first if the slot map is missing, suspect or due for a check; until `until` at most. Throws cluster_down if no
    /// node serves the slot, unknown_master, connect_failed, or the servers' authentication or permission error.
    [[nodiscard]] route find(unsigned slot, clock::time_point until);

    /// All masters. Throws as find().
    [[nodiscard]] std::vector<address> masters();

    /// By the last slot map. Empty: unknown. No I/O.
    [[nodiscard]] std::optional<address> known(unsigned slot) const;
    [[nodiscard]] bool is_master(const address& server) const noexcept;

    /// With Sentinel: would find() ask whether the master is still the same? No I/O.
    [[nodiscard]] bool is_check_due() const noexcept;

    /// Applies a MOVED. No I/O.
    void learn(const redirect& moved);

    /// This server failed: the next find() searches again, for any slot. Ignored if it is no longer a master. No I/O.
    void suspect(const address& server) noexcept;

    /// The Cluster is down: the next find() searches again. No I/O.
    void suspect() noexcept;

    /// Changes with each new slot map.
    [[nodiscard]] std::uint64_t version() const noexcept { return version_.load(std::memory_order_relaxed); }

private:
    class search;

    [[nodiscard]] std::optional<connection> refresh(clock::time_point until);
    [[nodiscard]] bool is_due() const noexcept;
    [[nodiscard]] bool has_usable_map() const noexcept;
    void ask_last(const address& source) noexcept;

    const endpoint& where_;

    mutable std::mutex mutex_;  // guards all below but source_; never held during I/O
    std::condition_variable search_ended_;
    slot_map map_;
    std::atomic<std::uint64_t> version_{0};
    std::vector<address> sources_;  // sentinels or nodes, in the order in which they are asked
    bool is_current_ = false;       // not suspect
    bool is_searching_ = false;
    clock::time_point ended_ = clock::time_point::min();  // of the last search
    std::optional<error> failure_;                        // of the last search
    clock::time_point next_check_ = clock::time_point::max();

    std::optional<connection> source_;  // to the most recent source; only the searching thread uses it
};

}  // namespace tranca::detail
