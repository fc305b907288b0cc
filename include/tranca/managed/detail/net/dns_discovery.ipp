// Follows the DNS name of a single server. topology/dns_policy.hpp makes the decisions.

#include <tranca/managed/detail/net/discovery.hpp>

#include <tranca/managed/detail/topology/dns_policy.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// Redis checks permissions before its own state, so a denied PING says nothing. A script then detects LOADING and
// BUSY, although not MISCONF.
void require_ready(connection& redis, clock::time_point deadline) {
    auto received = std::move(redis.round_trip(request{"PING"}, deadline).front());
    if (reason_in(received) == errc::no_permission)
        received = std::move(redis.round_trip(request{"EVAL", "return 1", "0"}, deadline).front());
    if (!received.is_error()) return;
    const auto reason = reason_in(received);
    if (is_server_state(reason) || reason == errc::authentication)
        throw error(reason, redis.where().printable() + ": " + printable(received.text(), 500));
}

// A proxy may reject ROLE or close the connection, and must still be followed.
bool reports_being_replica(connection& redis, clock::time_point deadline) try {
    const auto received = std::move(redis.round_trip(request{"ROLE"}, deadline).front());
    const auto role = role_of(redis, received, deadline);
    return role == "slave" || role == "replica";
} catch (const error&) {
    return false;
}

error joined(const error& first, const error& second) { return {first.reason(), first.text() + "; " + second.text()}; }

class dns_discovery final : public discovery {
public:
    explicit dns_discovery(std::shared_ptr<connector> server) : connector_(std::move(server)) {}

    topology discover(const discovery_request& wanted) override {
        const auto candidates = policy_.on_answer(latest_answer(wanted.cause), wanted);
        if (!candidates.empty()) {
            const auto deadline = deadline_after(where_.connect_timeout);
            const bool may_leave_working_connection = policy_.current() && wanted.failed.empty();
            const auto chosen = may_leave_working_connection ? choose_usable(candidates, wanted, deadline)
                                                             : choose_reachable(candidates, deadline);
            policy_.on_chosen(chosen);
        }
        return {slot_map{address_of(where_)}, policy_.current(), policy_.was_omitted()};
    }

    void disconnect() noexcept override {}

private:
    // A DNS outage just after a switch must not keep the client on the old server, so a failed poll repeats an answer
    // that has omitted it. An old answer never confirms a route that is in doubt.
    [[nodiscard]] const std::vector<endpoint::address>& latest_answer(discovery_cause cause) {
        try {
            answer_ = resolve(where_, deadline_after(where_.connect_timeout));
        } catch (const error&) {
            if (!policy_.was_omitted() || cause == discovery_cause::doubt) throw;
        }
        return answer_;
    }

    // Without a working connection, any address that answers will do, because a failure there leads on to the next. A
    // rejected login does not, so such an address is passed over while there are others.
    [[nodiscard]] endpoint::address choose_reachable(std::vector<endpoint::address> candidates,
                                                     clock::time_point deadline) const {
        for (;;) {
            auto chosen = first_reachable(where_, candidates, deadline);
            const bool is_move = policy_.current() && chosen != policy_.current();
            if (!is_move || candidates.size() == 1 || !rejects_login(chosen)) return chosen;
            std::erase(candidates, chosen);
        }
    }

    [[nodiscard]] bool rejects_login(const endpoint::address& candidate) const try {
        const auto deadline = deadline_after(discovery_timeout(where_));
        auto redis = connector_->open_source({address_of(where_), candidate}, deadline);
        require_ready(redis, deadline);
        return false;
    } catch (const error& failure) {
        return is_permanent(failure.reason());
    }

    // Checks one candidate after another, and starts no check after the deadline. If none passes, throws an error
    // that lists all failures.
    [[nodiscard]] endpoint::address choose_usable(std::vector<endpoint::address> candidates,
                                                  const discovery_request& wanted, clock::time_point deadline) {
        std::optional<error> failures;
        for (;;) {
            // The first candidate may be ready soon, so a later one must not delay the next round for long.
            const auto timeout = failures ? milliseconds{where_.connect_timeout} : discovery_timeout(where_);
            std::optional<endpoint::address> reachable;
            try {
                reachable = first_reachable(where_, candidates, deadline);
                require_usable(*reachable, wanted, deadline_after(timeout));
                return *reachable;
            } catch (const error& failure) {
                failures = failures ? joined(*failures, failure) : failure;
            }
            if (!reachable) throw *failures;
            const bool has_timed_out = clock::now() >= deadline;
            if (has_timed_out) policy_.on_timed_out(*reachable);
            std::erase(candidates, *reachable);
            if (has_timed_out || candidates.empty()) throw *failures;
        }
    }

    // A server at maxclients and a load balancer without a backend both accept TCP connections.
    void require_usable(const endpoint::address& candidate, const discovery_request& wanted,
                        clock::time_point deadline) const {
        auto redis = connector_->open_source({address_of(where_), candidate}, deadline);
        require_ready(redis, deadline);
        // Without a usable route there is nowhere to stay, and a replica can at least serve reads.
        if (!wanted.has_usable_routes) return;
        const bool is_replica = reports_being_replica(redis, deadline);
        if (is_replica) throw error(errc::read_only, redis.where().printable() + " is a replica");
    }

    const std::shared_ptr<connector> connector_;
    const endpoint& where_ = connector_->where();
    dns_policy policy_;
    std::vector<endpoint::address> answer_;
};

}  // namespace

std::unique_ptr<discovery> make_dns_discovery(std::shared_ptr<connector> server) {
    return std::make_unique<dns_discovery>(std::move(server));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
