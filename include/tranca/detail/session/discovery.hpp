#pragma once

// What Sentinel and Cluster have in common: a request first asks for the route, unless another one has just done so.
//
// Waiting for a failure would not be enough. A former master may go on granting locks without any error, and the
// address of a dead one may pass to a stranger.

#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include <tranca/detail/session/owned_pool.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A sentinel, a master or a member of a Cluster. Its pools connect on demand.
struct node {
    node(const connection_options& options, const server_address& where)
        : address(where), requests(at_address(options)), discovery(for_discovery(at_address(options))) {}

    [[nodiscard]] bool is_at(const server_address& other) const {
        return address.host == other.host && address.port == other.port;
    }

    const server_address address;
    owned_pool requests;
    owned_pool discovery;  ///< Has short timeouts, because requests are waiting, and another node may know as well.
    clock::time_point rests_until = (clock::time_point::min)();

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

/// Calls `ask` for one node after another until it returns true, and throws the last failure if none has answered.
///
/// A node that fails goes last from then on. If the caller has a route to fall back on, that node also rests for twenty
/// times as long as it has taken, so that a hung one does not delay every check.
template <class Ask>
void ask_in_turn(std::vector<node_ptr> nodes, bool has_route, const Ask& ask) {
    constexpr int max_failures = 4;
    const auto by_rest = [](const node_ptr& a, const node_ptr& b) { return a->rests_until < b->rests_until; };
    std::stable_sort(nodes.begin(), nodes.end(), by_rest);
    error last_failure{errc::connect_failed, "no server has answered"};
    int answers = 0;
    int failures = 0;
    for (const auto& each : nodes) {
        const auto start = clock::now();
        if (has_route && (start < each->rests_until || failures == max_failures)) break;
        try {
            const bool is_enough = ask(*each);
            if (is_enough) return;
            ++answers;
        } catch (const error& failure) {
            each->rests_until = clock::now() + 20 * (clock::now() - start);
            last_failure = failure;
            ++failures;
        }
    }
    if (answers == 0) throw error(last_failure.reason(), "looking for the master: " + last_failure.text());
}

/// A session that has to find its servers. `Route` is a master or a slot map.
template <class Route>
class discovering_session : public session {
public:
    // A redirect only ends the block, and the claim after it follows that redirect.
    std::optional<reply> try_blocking(const command_words& words, milliseconds time) final try {
        return master_of(words.at(1))->requests.try_blocking(words, time);
    } catch (const error&) {
        return std::nullopt;
    }

    int max_requests() const noexcept final { return options().max_connections; }
    bool is_thread_safe() const noexcept final { return true; }
    bool follows_failovers() const noexcept final { return true; }

protected:
    discovering_session(const connection_options& settings, milliseconds default_interval)
        : options_(settings), interval_(settings.check_every.value_or(default_interval)) {
        hiredis::validate(settings);
    }

    [[nodiscard]] const connection_options& options() const noexcept { return options_; }

    /// Returns the route, after updating it if that is due. Other threads wait for the update and share its failure,
    /// because a burst after an idle period would otherwise take the stale route.
    [[nodiscard]] std::shared_ptr<Route> current_route() {
        constexpr milliseconds interval_without_route{100};
        auto& known = known_.get();
        const std::lock_guard lock{known.mutex};
        if (os::time_with_suspensions() >= known.next_check) {
            try {
                update(known.route);
            } catch (const error& failure) {
                known.failure = failure;
            }
            known.next_check = os::time_with_suspensions() + (known.route ? interval_ : interval_without_route);
        }
        if (!known.route) throw with_effect(*known.failure, effect::none);  // The caller's command has not been sent.
        return known.route;
    }

private:
    struct knowledge {
        std::mutex mutex;
        std::chrono::nanoseconds next_check{0};
        std::shared_ptr<Route> route;
        std::optional<error> failure;
    };

    /// Brings `route` up to date, which is null if none is known and must not be null on return. Calls never overlap.
    ///
    /// If this throws, requests go on using whatever `route` then contains, so that a holder keeps its lease while
    /// nobody answers. A route that is known to be wrong must therefore be reset first, which makes the requests fail.
    virtual void update(std::shared_ptr<Route>& route) = 0;

    virtual node_ptr master_of(std::string_view key) = 0;

    const connection_options options_;
    const milliseconds interval_;
    process_local<knowledge> known_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
