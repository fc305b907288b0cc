// The base fixture of all tests that are parameterized by the primitive under test.
//
//     class Exclusion : public contract {};
//     INSTANTIATE_FOR_ALL(Exclusion);
//     TEST_P(Exclusion, ExcludesASecondClient) { auto held = make().try_acquire(); ... }
//
// The fixture provides empty masters, clients that record their events, and functions that inspect the lock "thing" on
// the servers. A quorum has three masters and every other primitive has one. Faults are injected into all masters.
#pragma once

#include <deque>

#include "managed/contract/deployment.hpp"
#include "managed/contract/primitives.hpp"

namespace tranca::testing {

/// The clients of one simulated process, one per master.
using clients = std::vector<client>;

class contract : public ::testing::Test, public ::testing::WithParamInterface<primitive_under_test> {
protected:
    struct master {
        master(std::size_t index, const std::string& key) : server{empty_server(index)}, where{index, key} {}

        redis_server& server;
        const deployment where;
        raw_client raw{server.raw()};        // Connects to the server that stores "thing".
        raw_client any_key{where.by_key()};  // Reaches keys on any shard.
    };

    [[nodiscard]] acquirable make(const lock_settings& settings = {}) const { return subject.make(redis, settings); }
    [[nodiscard]] acquirable make_on(const clients& other, const lock_settings& settings = {}) const {
        return subject.make(other, settings);
    }

    /// Returns a lock that conflicts with make(): a writer if that is a reader, and otherwise the same primitive.
    [[nodiscard]] acquirable rival(const lock_settings& settings = {}) const {
        return subject.make_rival(redis, settings);
    }
    [[nodiscard]] acquirable rival_on(const clients& other, const lock_settings& settings = {}) const {
        return subject.make_rival(other, settings);
    }

    /// Creates new clients to simulate another process. `suffix` is appended to each URL.
    [[nodiscard]] clients connect(const std::string& suffix = "", const client_options& options = {}) const;

    // These functions act on all masters.
    void on_each_server(const std::function<void(redis_server&)>& action);
    fault inject(fault (*begin)(redis_server&));
    void kill_all_connections();
    void flush();
    void reset_stats();
    void occupy(const std::string& other_name = "thing");  // Makes "foreign" the only holder.
    void expire();                                         // Expires every lease.
    void set_wrong_type();

    // These functions report the state on a majority of the masters.
    [[nodiscard]] std::int64_t holders();
    [[nodiscard]] std::int64_t holders_of(const std::string& other_name);
    [[nodiscard]] std::string owner();
    [[nodiscard]] std::string owner_of(const std::string& other_name);
    [[nodiscard]] bool is_foreign() { return holders() == 1 && owner() == "foreign"; }
    [[nodiscard]] bool has_wrong_type();
    [[nodiscard]] std::int64_t milliseconds_left();
    [[nodiscard]] std::int64_t attempts();  // Counts from the last reset_stats().

    /// Returns how many keys of the lock the inspected server stores. Behind twemproxy, the second key of a multi_mutex
    /// is on the other shard.
    [[nodiscard]] std::int64_t keys_on_server() const { return where.is_sharded() ? 1 : subject.key_count; }

    /// Waits until a master has replied that the lock is busy. Any thread may call it.
    [[nodiscard]] bool wait_for_busy_reply() const;

    /// Waits until one of the masters has a waiter that expects a Pub/Sub notification.
    [[nodiscard]] bool wait_for_subscribed_waiter();

    /// Returns the keys on all masters, including queue keys. Helper keys that are meant to outlive a lease, such as
    /// the last fencing token, are omitted.
    [[nodiscard]] std::vector<std::string> keys_left();

    /// Waits for the clients' background requests, because a quorum returns before its slowest master replies.
    static void drain(const clients& senders);

    /// Acquires and releases once, so that later command counts include neither the permission check nor script
    /// loading.
    void warm_up(const acquirable& primitive) { warm_up(primitive, redis); }
    void warm_up(const acquirable& primitive, const clients& senders);

    /// Starts recording the commands that clients send to the first master. commands_sent() returns and clears the
    /// record.
    void record_commands();
    [[nodiscard]] std::vector<monitored_command> commands_sent();

    const primitive_under_test& subject{GetParam()};
    const std::string name{"thing"};
    std::deque<master> masters{start_masters()};
    const deployment& where{masters.front().where};
    event_log events;
    clients redis{connect("", events.options())};

private:
    [[nodiscard]] std::deque<master> start_masters() const;
    template <class Query>
    [[nodiscard]] auto query_majority(const Query& query);
    [[nodiscard]] std::vector<std::string> keys_left_now();

    std::optional<monitor_reader> monitor_;
};

/// A contract fixture with a fault-injecting proxy in front of each master.
class contract_with_proxies : public contract {
protected:
    [[nodiscard]] clients connect_through_proxies(const std::string& suffix = "",
                                                  const client_options& options = {}) const;

    /// Waits until `condition` is true for a majority of the proxies.
    [[nodiscard]] bool eventually_on_majority(const std::function<bool(tcp_proxy&)>& condition);

    std::deque<tcp_proxy> proxies{start_proxies()};

private:
    [[nodiscard]] std::deque<tcp_proxy> start_proxies() const;
};

// Instantiates `suite` for each primitive that satisfies `condition`, with names like "Suite.Test/mutex".
#define INSTANTIATE_FOR_ALL_WHERE(condition, suite)                                                                \
    INSTANTIATE_TEST_SUITE_P(, suite,                                                                              \
                             ::testing::ValuesIn(primitives_where(                                                 \
                                 []([[maybe_unused]] const primitive_under_test& subject) { return condition; })), \
                             [](const auto& shown) { return shown.param.title; })
#define INSTANTIATE_FOR_ALL(suite) INSTANTIATE_FOR_ALL_WHERE(true, suite)

// Instantiates a suite for a representative sample of the primitives, or for all of them with --all-primitives.
#define INSTANTIATE_FOR_SAMPLE_WHERE(condition, suite) \
    INSTANTIATE_FOR_ALL_WHERE((condition) && (subject.is_sample || wants_all_primitives()), suite)
#define INSTANTIATE_FOR_SAMPLE(suite) INSTANTIATE_FOR_SAMPLE_WHERE(true, suite)

// Instantiates a suite for the mutex only, or for the sample with --all-primitives. That is enough for code that treats
// all primitives alike, such as `lockable`.
#define INSTANTIATE_MINIMAL(suite) \
    INSTANTIATE_FOR_ALL_WHERE(wants_all_primitives() ? subject.is_sample : subject.title == "mutex", suite)

}  // namespace tranca::testing
