// Follows the DNS name of a single server. topology/dns_policy.hpp makes the decisions.

#include <tranca/detail/net/discovery.hpp>

#include <tranca/detail/topology/dns_policy.hpp>

namespace tranca::inline v2_1::detail {

namespace {

class dns_discovery final : public discovery {
public:
    explicit dns_discovery(std::shared_ptr<connector> server) : connector_(std::move(server)) {}

    topology discover(const discovery_request& wanted) override {
        const auto candidates = policy_.on_answer(latest_answer(wanted.cause), wanted);
        if (!candidates.empty()) {
            const auto reachable = first_reachable(where_, candidates, deadline_after(where_.connect_timeout));
            const bool may_leave_working_connection = policy_.current() && wanted.failed.empty();
            if (may_leave_working_connection) require_reply(reachable);
            policy_.on_reached(reachable);
        }
        return {slot_map{address_of(where_)}, policy_.current(), policy_.was_omitted()};
    }

    void disconnect() noexcept override {}

private:
    // A DNS outage just after a switch must not keep the client on the old server.
    [[nodiscard]] const std::vector<endpoint::address>& latest_answer(discovery_cause cause) {
        try {
            answer_ = resolve(where_, deadline_after(where_.connect_timeout));
        } catch (const error&) {
            if (!policy_.was_omitted() || cause == discovery_cause::doubt) throw;
        }
        return answer_;
    }

    // A server at maxclients and a load balancer without a backend both accept TCP connections.
    void require_reply(const endpoint::address& candidate) const {
        const auto deadline = deadline_after(discovery_timeout(where_));
        auto redis = connector_->open_source({address_of(where_), candidate}, deadline);
        const auto pong = std::move(redis.round_trip(request{"PING"}, deadline).front());
        if (pong.is_error() && is_server_state(reason_in(pong)))
            throw error(reason_in(pong), redis.where().printable() + ": " + printable(pong.text(), 500));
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

}  // namespace tranca::inline v2_1::detail
