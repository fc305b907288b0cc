#pragma once

// What the Sentinel and Cluster sessions have in common. Both cache a *route*, which says where requests go: the
// current master for Sentinel, and the slot map for a Cluster. A *check* queries the servers for the current route.
// Each request starts with a check, unless the last check is more recent than `check_every`.
//
// Checking only after a failure would not be enough. A former master may go on granting locks without any error, and
// the address of a dead master may be reassigned to an unrelated server.

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <tranca/detail/session/batching_pool.hpp>
#include <tranca/detail/util/durations.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A token bucket that limits how much time checks lose on one node. This class performs no I/O and reads no clock.
///
/// The bucket starts full, and saves up time as it passes. A failed call costs twenty times its duration, and for
/// whatever the savings do not cover, the node has to *rest*. A success adds nothing, so a flapping node rests too.
class token_bucket {
public:
    static constexpr int cost_factor = 20;

    /// Charges a failure that has ended at `now`. At most `capacity` has been saved up.
    void charge(clock::duration time_lost, milliseconds capacity, clock::time_point now) noexcept {
        // Debts do not add up, because a caller without a route queries even a node that rests.
        empty_at_ = std::clamp(empty_at_, deadline_after(-capacity, now), now);
        empty_at_ += cost_factor * time_lost;
        rests_until = (std::max)(empty_at_, now);
        rests_without_savings_until = now + cost_factor * time_lost;
    }

    clock::time_point rests_until = (clock::time_point::min)();  ///< The time of the failure if it has caused no rest.
    clock::time_point rests_without_savings_until = (clock::time_point::min)();

private:
    clock::time_point empty_at_ = (clock::time_point::min)();  // The savings are the time since then.
};

/// A sentinel, a master or a member of a Cluster. Its pools connect on demand.
struct node {
    node(const connection_options& options, const server_address& where)
        : address(where), requests(at_address(options)), discovery(for_discovery(at_address(options))) {}

    [[nodiscard]] bool is_at(const server_address& other) const {
        return address.host == other.host && address.port == other.port;
    }

    const server_address address;
    batching_pool requests;
    /// The pool for checks. Its timeouts are short, because requests wait for a check and another node may answer it.
    owned_pool discovery;
    token_bucket budget;
    clock::time_point next_probe = (clock::time_point::min)();  ///< For sentinel_session::may_still_be_master().

    // For discovering_session::look_for_successor(), on the clock of os::time_with_suspensions().
    std::chrono::nanoseconds outage_start{0};
    std::chrono::nanoseconds outage_end{0};  ///< A failure after this time starts another outage.

private:
    [[nodiscard]] connection_options at_address(connection_options options) const {
        options.host = address.host;
        options.port = address.port;
        options.check_every.reset();
        return options;
    }

    [[nodiscard]] static connection_options for_discovery(connection_options options) {
        options.connect_timeout = (std::max)(options.connect_timeout / 4, milliseconds{1});
        options.command_timeout = options.connect_timeout;
        options.database = 0;
        return options;
    }
};
using node_ptr = std::shared_ptr<node>;

/// Calls `ask` for one node after another until it returns true. If no node has answered, throws an error that lists
/// all their failures.
///
/// A node that fails is tried last in later calls. While it rests, a caller that has a route to fall back on skips it,
/// so that a hung node does not delay every check. A permanent error, such as a wrong password, causes no rest, because
/// that error has to reach the application.
///
/// A resting node cannot report a failover, and timeouts tend to come together with one. The nodes may therefore save
/// up `max_savings` in all, in equal shares. Long checks in quick succession would starve the renewals, so savings
/// count only at the start of a call, for as long as a third of them pays for. By default, that is a second.
template <class Ask>
void ask_in_turn(std::vector<node_ptr> nodes, bool has_route, milliseconds max_savings, const Ask& ask) {
    constexpr int max_failures = 4;
    const auto by_rest = [](const auto& a, const auto& b) { return a->budget.rests_until < b->budget.rests_until; };
    std::stable_sort(nodes.begin(), nodes.end(), by_rest);
    error all_failures{errc::connect_failed, "no server has answered"};
    const auto savings_count_until = deadline_after(max_savings / 3 / token_bucket::cost_factor);
    int answers = 0;
    int failures = 0;
    for (const auto& each : nodes) {
        const auto start = clock::now();
        if (has_route && (start < each->budget.rests_until || failures == max_failures)) break;
        if (has_route && start >= savings_count_until && start < each->budget.rests_without_savings_until) continue;
        try {
            const bool is_enough = ask(*each);
            if (is_enough) return;
            ++answers;
        } catch (const error& failure) {
            const auto now = clock::now();
            const auto time_lost = failure.temporary() ? now - start : clock::duration::zero();
            each->budget.charge(time_lost, max_savings / static_cast<int>(nodes.size()), now);
            all_failures = failures == 0 ? failure : with_text(failure, all_failures.what() + (", " + failure.text()));
            ++failures;
        }
    }
    if (answers == 0) throw error(all_failures.reason(), "looking for the master: " + all_failures.text());
}

/// Returns whether a reply such as READONLY or CLUSTERDOWN suggests that its server is no longer the master.
[[nodiscard]] inline bool suggests_failover(const reply& answer) {
    return answer.is_error() && remedy_for(classify_error_reply(answer.text())) == remedy::reconnect;
}

/// A session that has to find its servers. `Route` is a master or a slot map.
template <class Route>
class discovering_session : public session {
public:
    // If a request fails and has certainly not run, it is sent again, provided that its master has been replaced. A
    // request that may have run is not sent again. Nor does it trigger a check, because a slow command says nothing
    // about the route.
    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& options) final {
        const auto route = current_route();
        const auto master = master_for(route, commands);
        std::vector<reply> replies;
        try {
            replies = send(*route, master, commands, options);
        } catch (const error& failure) {
            if (failure.in_doubt()) throw;
            const bool is_replaced = look_for_successor(master, commands);
            if (!is_replaced) {
                check_soon();
                throw;
            }
            const auto new_route = current_route();
            return send(*new_route, master_for(new_route, commands), commands, options);
        }
        if (std::any_of(replies.begin(), replies.end(), suggests_failover)) look_for_successor(master, commands);
        return replies;
    }

    // A blocking command does not follow redirects. A redirect just ends the wait, and the caller's next attempt to
    // take the lock is redirected in the usual way.
    std::optional<reply> try_blocking(const command_words& words, milliseconds time) final try {
        return master_for(current_route(), {words})->requests.try_blocking(words, time);
    } catch (const error&) {
        return std::nullopt;
    }

    std::optional<error> discovery_failure() final {
        auto& known = known_.get();
        const std::lock_guard lock{known.mutex};
        return known.failure;
    }

    int max_requests() const noexcept final { return settings().max_connections; }
    bool is_thread_safe() const noexcept final { return true; }
    bool follows_failovers() const noexcept final { return true; }

protected:
    using route_ptr = std::shared_ptr<Route>;

    discovering_session(const connection_options& given, milliseconds default_interval)
        : settings_(given), interval_(given.check_every.value_or(default_interval)) {
        hiredis::validate(given);
    }

    [[nodiscard]] const connection_options& settings() const noexcept { return settings_; }

    /// Returns the savings that pay for six timeouts of node::discovery.
    [[nodiscard]] milliseconds max_savings() const noexcept {
        return 6 * token_bucket::cost_factor * milliseconds{settings_.connect_timeout} / 4;
    }

    /// Returns the cached route without checking it, or null if no route is known.
    [[nodiscard]] route_ptr last_route() {
        auto& known = known_.get();
        const std::lock_guard lock{known.mutex};
        return known.route;
    }

    /// Brings the next check forward, because the route seems to be outdated.
    void check_soon() {
        auto& known = known_.get();
        const std::lock_guard lock{known.mutex};
        known.next_check = (std::min)(known.next_check, known.last_check + early_interval_);
    }

private:
    static constexpr milliseconds shortest_interval{100};

    struct knowledge {
        std::mutex mutex;
        route_ptr route;
        std::optional<error> failure;  // Why the last check failed, if it did.
        std::chrono::nanoseconds last_check{0};
        std::chrono::nanoseconds next_check{0};
    };

    // Returns the route, after running a check if one is due. Other threads wait for the check and share its outcome,
    // because a burst of requests after an idle period would otherwise take the stale route.
    [[nodiscard]] route_ptr current_route() {
        auto& known = known_.get();
        const auto arrival = os::time_with_suspensions();  // Any check that ends after this is recent enough.
        const std::lock_guard lock{known.mutex};
        if (arrival >= known.next_check) check(known);
        if (!known.route) throw with_effect(*known.failure, effect::none);  // The caller's command has not been sent.
        return known.route;
    }

    // Returns whether `master`, which has just failed, has been replaced.
    //
    // Even a very recent check may precede the failover, so each outage of a master triggers an extra check. The extra
    // check is delayed until `shortest_interval` into the outage, so that the other servers can learn of the failover.
    // Failures up to about one check interval apart count as the same outage, and share that delay and that check.
    bool look_for_successor(const node_ptr& master, const std::vector<command_words>& commands) {
        auto& known = known_.get();
        const auto is_replaced = [&] { return !known.route || master_for(known.route, commands) != master; };
        std::unique_lock lock{known.mutex};
        if (is_replaced()) return true;

        const auto now = os::time_with_suspensions();
        if (now > master->outage_end) master->outage_start = now;
        master->outage_end = now + interval_ + shortest_interval;
        const auto news_has_spread = master->outage_start + shortest_interval;
        lock.unlock();
        std::this_thread::sleep_for(news_has_spread - now);
        lock.lock();
        if (known.last_check < news_has_spread) check(known);
        return is_replaced();
    }

    void check(knowledge& known) {
        try {
            update(known.route);
            known.failure.reset();
        } catch (const error& failure) {
            known.failure = failure;
        }
        known.last_check = os::time_with_suspensions();
        known.next_check = known.last_check + (known.route ? interval_ : shortest_interval);
    }

    /// Brings `route` up to date. On entry, `route` is null if none is known, and on return it must not be null. Calls
    /// never overlap.
    ///
    /// If this throws, requests go on using whatever `route` then contains, so that a holder keeps its lease while
    /// nobody answers. A route that is known to be wrong must therefore be reset first, which makes the requests fail.
    virtual void update(route_ptr& route) = 0;

    /// Returns the server to which a request has to go first.
    virtual node_ptr master_for(const route_ptr& route, const std::vector<command_words>& commands) const = 0;

    /// Sends a request to `master`. cluster_session overrides this function to follow redirects.
    virtual std::vector<reply> send(const Route& /*route*/, const node_ptr& master,
                                    const std::vector<command_words>& commands, const send_options& options) {
        return master->requests.pipeline(commands, options);
    }

    const connection_options settings_;
    const milliseconds interval_;
    // The minimum time between checks after check_soon(). All clients notice a failure at the same time, so this time
    // grows with check_every, which a large fleet raises to limit the load on the servers.
    const milliseconds early_interval_ = (std::max)(interval_ / 10, shortest_interval);
    process_local<knowledge> known_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
