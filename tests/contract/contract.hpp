// contract: the base of every test that runs over several primitives.
//
//     class Exclusion : public contract {};
//     OVER_ALL_PRIMITIVES(Exclusion);
//     TEST_P(Exclusion, KeepsASecondClientOut) { auto held = make().try_acquire(); ... }
//
// Gives empty masters, clients whose events are kept, and the masters' view of the name "thing".
// A quorum has three masters, any other primitive one. A fault hits all of them, and the view is that of their majority.
#pragma once

#include <deque>

#include "contract/deployment.hpp"
#include "contract/primitives.hpp"

namespace tranca::testing {

/// What one process connects with: a client for each master.
using clients = std::vector<client>;

class contract : public ::testing::Test, public ::testing::WithParamInterface<primitive_under_test> {
protected:
    struct master {
        master(std::size_t index, const std::string& key) : server{fresh(index)}, where{index, key} {}

        redis_server& server;
        const deployment where;
        raw_client raw{server.raw()};        // has the key of "thing"
        raw_client any_key{where.by_key()};  // finds other names, too
    };

    [[nodiscard]] acquirable make(const lock_settings& settings = {}) const { return subject.make(redis, settings); }
    [[nodiscard]] acquirable make_on(const clients& other, const lock_settings& settings = {}) const {
        return subject.make(other, settings);
    }

    /// One that a holder of it keeps out: another of its kind, or for readers a writer.
    [[nodiscard]] acquirable rival(const lock_settings& settings = {}) const {
        return subject.make_rival(redis, settings);
    }
    [[nodiscard]] acquirable rival_on(const clients& other, const lock_settings& settings = {}) const {
        return subject.make_rival(other, settings);
    }

    /// New clients, as another process would have. `suffix` is appended to each URL.
    [[nodiscard]] clients connect(const std::string& suffix = "", const client_options& options = {}) const;

    // What happens to all masters.
    void on_each_server(const std::function<void(redis_server&)>& action);
    fault inject(fault (*begin)(redis_server&));
    void kill_all_connections();
    void flush();
    void reset_stats();
    void occupy(const std::string& other_name = "thing");  // "foreign" becomes the only holder
    void expire();                                         // ends every lease
    void give_key_another_type();

    // What a majority of the masters knows.
    [[nodiscard]] std::int64_t holders();
    [[nodiscard]] std::int64_t holders_of(const std::string& other_name);
    [[nodiscard]] std::string owner();
    [[nodiscard]] std::string owner_of(const std::string& other_name);
    [[nodiscard]] bool is_foreign() { return holders() == 1 && owner() == "foreign"; }
    [[nodiscard]] bool key_has_another_type();
    [[nodiscard]] std::int64_t milliseconds_left();
    [[nodiscard]] std::int64_t attempts();  // since reset_stats()

    /// Behind twemproxy the second key of a multi_mutex is on the other shard.
    [[nodiscard]] std::int64_t keys_on_server() const { return where.is_sharded() ? 1 : subject.key_count; }

    /// Waits until a master has replied that the lock is busy. Any thread may call it.
    [[nodiscard]] bool wait_for_busy_reply() const;

    /// Waits until a waiter sleeps on one of the masters.
    [[nodiscard]] bool wait_for_a_sleeper();

    /// The keys on all masters, except those that outlive a lease, such as the last fence. Keys of the queue count.
    [[nodiscard]] std::vector<std::string> keys_left();

    /// Waits until the clients have sent what they send in the background. A quorum returns before its last master replies.
    static void drain(const clients& senders);

    /// Acquires and releases once, so that later counts include neither the check of permissions nor the text of scripts.
    void warm_up(const acquirable& primitive) { warm_up(primitive, redis); }
    void warm_up(const acquirable& primitive, const clients& senders);

    /// Starts to record the commands that clients send to the first master. commands_sent() returns and forgets them.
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
    template <class Question>
    [[nodiscard]] auto ask_majority(const Question& question);
    [[nodiscard]] std::vector<std::string> keys_left_now();

    std::optional<monitor_reader> monitor_;
};

/// The same with a proxy that can fail in front of each master.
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

// "Expiry.FreesWhatADeadHolderHeld/mutex" and so on.
#define OVER_PRIMITIVES_WHERE(condition, suite)                                                                    \
    INSTANTIATE_TEST_SUITE_P(, suite,                                                                              \
                             ::testing::ValuesIn(primitives_where(                                                 \
                                 []([[maybe_unused]] const primitive_under_test& subject) { return condition; })), \
                             [](const auto& shown) { return shown.param.title; })
#define OVER_ALL_PRIMITIVES(suite) OVER_PRIMITIVES_WHERE(true, suite)

// For behavior that similar primitives share. With --all-primitives, these suites run for every primitive.
#define OVER_SAMPLE_WHERE(condition, suite) \
    OVER_PRIMITIVES_WHERE((condition) && (subject.is_sample || wants_all_primitives()), suite)
#define OVER_SAMPLE(suite) OVER_SAMPLE_WHERE(true, suite)

// For code that treats all primitives alike, such as `lockable`. With --all-primitives, it runs for the sample.
#define OVER_ONE_PRIMITIVE(suite) \
    OVER_PRIMITIVES_WHERE(wants_all_primitives() ? subject.is_sample : subject.title == "mutex", suite)

}  // namespace tranca::testing
