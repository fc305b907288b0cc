// Reads the slot map of a Cluster. topology/cluster_policy.hpp makes the decisions.

#include <tranca/managed/detail/net/discovery.hpp>

#include <tranca/managed/detail/net/query_runner.hpp>
#include <tranca/managed/detail/topology/cluster_policy.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

request cluster_commands() { return std::move(request{"CLUSTER", "SLOTS"}.add("CLUSTER", "INFO")); }

cluster_answer read_cluster_answer(std::span<const owned_reply> replies, const discovery_source& node) {
    const auto &slots = replies[0], &info = replies[1];
    if (slots.is_error()) {
        const bool is_standalone = contains_words(slots.text(), "cluster support disabled");
        throw error(reason_in(slots),
                    (is_standalone ? "it is not a Cluster node: " : "") + printable(slots.text(), 500));
    }
    auto map = slot_map::read(slots, node.name);
    if (map.empty()) throw error(errc::cluster_down, "it reports no assigned hash slots");
    // An ACL may deny CLUSTER INFO.
    return {std::move(map), info.type() == reply_view::kind::text && contains_words(info.text(), "cluster_state:fail")};
}

// Before its message statistics, CLUSTER INFO lists the state, size and epochs, which change with every failover. A
// proxy that only imitates a Cluster has no such statistics, and its reply may never change.
change_probe cluster_probe() {
    const auto summarize = [](const owned_reply& info) {
        if (info.type() != reply_view::kind::text) return std::string{};
        const auto statistics = info.text().find("cluster_stats_messages_ping");
        return statistics == std::string_view::npos ? std::string{} : std::string{info.text().substr(0, statistics)};
    };
    return {request{"CLUSTER", "INFO"}, 1, summarize};
}

class cluster_discovery final : public discovery {
public:
    explicit cluster_discovery(const std::shared_ptr<connector>& nodes)
        : timeout_(discovery_timeout(nodes->where())),
          policy_(nodes->where()),
          runner_(nodes, cluster_commands(), read_cluster_answer, cluster_probe(), timeout_) {}

    topology discover(const discovery_request& wanted) override {
        policy_.begin_round(wanted.failed, clock::now());
        return {policy_.conclude(runner_.run(policy_, wanted.cause, deadline_after(timeout_)))};
    }

    void disconnect() noexcept override { runner_.disconnect(); }

private:
    const milliseconds timeout_;
    cluster_policy policy_;
    query_runner<cluster_answer> runner_;
};

}  // namespace

std::unique_ptr<discovery> make_cluster_discovery(std::shared_ptr<connector> nodes) {
    return std::make_unique<cluster_discovery>(nodes);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
