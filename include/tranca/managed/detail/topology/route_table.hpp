#pragma once

// The state machine that decides where a request may go, and when discovery runs.
//
// An acquire needs a confirmed route, because any other server would grant a lock that is already held. A
// renewal or release carries an owner token, so it may use the last known route until discovery names another master.
//
//     Route       Cause                                      An acquire
//     confirmed   an open connection, and background polls   is sent, even if those polls are slow or fail
//     stale       a poll is overdue, as after a pause        waits for discovery, and is sent even if that fails
//     suspect     a failure, a failover, a new connection    waits for discovery, and fails if that fails
//
// An acquire on a confirmed route waits only just after a new subscription to a sentinel; see on_subscribed().
//
// It performs no I/O and reads no clock; net/router.hpp drives it. Not thread-safe.

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The result of discovery. With Sentinel or a single server, one master has all hash slots.
struct topology {
    slot_map map{};
    std::optional<endpoint::address> resolved{};  ///< The IP address that all connections to a single DNS name use.
    bool is_provisional = false;  ///< DNS has omitted that address, so it is kept only for the open connections.
};

enum class discovery_cause {
    poll,   ///< Nothing suggests a change, so it is enough to check for one.
    hint,   ///< Something may have changed, but all routes are still confirmed.
    doubt,  ///< A route is stale, suspect or missing.
};

struct discovery_request {
    discovery_cause cause = discovery_cause::doubt;
    std::vector<endpoint::address> failed{};  ///< See route_table::failed_servers().
    bool has_usable_routes = false;           ///< See route_table::has_usable_routes().
};

struct topology_change {
    std::vector<endpoint::address> former_masters;  ///< Their replies no longer count.
    std::string description;
    bool may_have_lost_data = true;
};

/// Returns whether the servers of an endpoint can change. Otherwise its client needs no discovery.
[[nodiscard]] bool needs_discovery(const endpoint& where) noexcept;

struct route_request {
    unsigned slot = 0;
    bool needs_confirmation = true;
    clock::time_point since{};    ///< When the request began to wait for a route.
    bool has_connection = false;  ///< A connection to the server is open or being opened.

    milliseconds max_stale_wait = milliseconds::max();  ///< After this time, a stale route is used without discovery.
};

enum class route_decision { send, send_unconfirmed, wait };

class route_table {
public:
    using address = endpoint::address;
    using time_point = clock::time_point;

    /// The pause between rounds, which grows during an outage. Only a first failure or a new subscription skips it.
    static constexpr milliseconds discovery_pause{50};

    explicit route_table(const endpoint& where);

    [[nodiscard]] const topology& current() const noexcept { return current_; }

    /// Returns why the last discovery failed, if it did.
    [[nodiscard]] const std::optional<error>& failure() const noexcept { return failure_; }

    /// Decides whether a request may go to the master of its slot. After `wait`, call it again when discovery has
    /// ended, and at next_time().
    /// @throws error why discovery failed, or errc::cluster_down if no node serves the slot.
    [[nodiscard]] route_decision decide(const route_request& wanted, time_point now);

    /// Records that a master has lost its connection or its role, or that a sentinel has announced a failover.
    void on_server_failure(const address& server, time_point now) noexcept;

    void on_moved(const redirect& moved, time_point now);

    /// Records a new subscription to a sentinel, which may have announced a failover just before. Discovery starts at
    /// once, and acquires briefly wait for it.
    void on_subscribed(time_point now) noexcept;

    /// Brings the next background discovery forward, without making any request wait.
    void refresh_by(time_point when) noexcept;

    /// Returns when the table next needs attention, or max() for a dormant client.
    [[nodiscard]] time_point next_time() const noexcept;

    /// Call this at next_time(). Returns whether to start discovery, which must end in one of the two calls below.
    /// @param is_in_use whether the client has locks, waiters or a connection that it may reuse.
    [[nodiscard]] bool on_timer(bool is_in_use, time_point now) noexcept;

    /// Returns why the running discovery was started.
    [[nodiscard]] discovery_cause cause() const noexcept { return cause_; }

    /// Returns whether all routes are confirmed or merely stale, so that acquires are sent even if discovery fails.
    [[nodiscard]] bool has_usable_routes() const noexcept;

    /// Returns whether polling has stopped until the next request.
    [[nodiscard]] bool is_dormant() const noexcept { return is_dormant_; }

    /// @param jitter from 0 to 1, so that clients that started together do not poll together.
    [[nodiscard]] std::optional<topology_change> on_discovered(topology found, double jitter, time_point now);
    void on_discovery_failed(const error& failure, double jitter, time_point now) noexcept;

    /// Returns the masters that have failed, so that discovery can consult others. An empty address stands for a hash
    /// slot without a master.
    [[nodiscard]] std::vector<address> failed_servers() const;

private:
    struct suspicion {
        std::uint64_t until_round = 0;  // Only a discovery that starts after the suspicion can clear it.
        bool has_failed = false;
    };

    [[nodiscard]] route_decision decide_without_master(const route_request& wanted);
    [[nodiscard]] bool is_suspect(const suspicion& state) const noexcept {
        return state.until_round > confirmed_round_;
    }
    [[nodiscard]] route_decision wait_at_most_until(time_point end, const route_request& wanted,
                                                    time_point now) noexcept;
    [[nodiscard]] discovery_cause cause_at(time_point now) const noexcept;
    [[nodiscard]] bool is_stale(const route_request& wanted) const noexcept;
    [[nodiscard]] bool has_recent_result(const route_request& wanted) const noexcept;
    [[nodiscard]] std::optional<topology_change> change_to(const topology& found) const;
    void suspect(suspicion& state, time_point now) noexcept;
    void request_discovery(bool is_for_failed_route) noexcept;
    void end_discovery(double jitter, time_point now) noexcept;

    const std::string name_;
    const bool follows_dns_;
    const milliseconds check_every_;
    const milliseconds refresh_every_;
    const milliseconds longest_stale_wait_;
    const milliseconds longest_round_;

    topology current_;
    std::map<address, suspicion> suspicions_;  // One for each master, so that recording a failure cannot fail.
    std::optional<error> failure_;
    std::vector<redirect> newer_moves_;  // The running discovery may have missed these.
    bool lacks_slot_ = false;
    bool has_moved_slots_ = false;

    std::uint64_t round_ = 0, confirmed_round_ = 0;  // The last discovery that has started, and that has succeeded.
    time_point started_at_ = time_point::min(), ended_at_ = time_point::min();
    time_point pause_ends_at_ = time_point::min();
    unsigned outage_rounds_ = 0;  // Consecutive rounds that followed a failure and changed nothing.
    bool is_discovering_ = false;
    discovery_cause cause_ = discovery_cause::doubt;

    std::uint64_t subscription_round_ = 0;  // The first round that starts after the latest subscription.
    time_point subscription_wait_ends_at_ = time_point::min();

    // The next round starts at the earliest of these times.
    time_point poll_at_ = time_point::max();
    time_point refresh_at_ = time_point::max();
    time_point requested_at_ = time_point::max();  // Set while a request waits.

    bool is_dormant_ = true;
    time_point stale_wait_ends_at_ = time_point::max();
    bool was_used_ = false;  // Since the last call of on_timer().
};

/// Returns how long one round of discovery may take.
[[nodiscard]] inline milliseconds discovery_timeout(const endpoint& where) noexcept {
    return std::max(where.connect_timeout, where.command_timeout);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
