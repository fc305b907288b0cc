#pragma once

// The interface through which the router finds the masters of a deployment.

#include <functional>
#include <memory>

#include <tranca/detail/net/connector.hpp>
#include <tranca/detail/topology/route_table.hpp>

namespace tranca::inline v2_1::detail {

class discovery {
public:
    virtual ~discovery() = default;

    /// Runs one round. It blocks, so the router calls it on a background thread, one call at a time.
    /// @param failed the masters that have failed since the last successful round.
    /// @throws error listing the addresses that were tried.
    [[nodiscard]] virtual topology discover(const std::vector<endpoint::address>& failed) = 0;
};

/// @param on_failover is called on another thread when a sentinel announces a new master. It must not block.
[[nodiscard]] std::unique_ptr<discovery> make_sentinel_discovery(std::shared_ptr<connector> servers,
                                                                 std::function<credentials()> sentinel_credentials,
                                                                 std::function<void()> on_failover);
[[nodiscard]] std::unique_ptr<discovery> make_cluster_discovery(std::shared_ptr<connector> nodes);
[[nodiscard]] std::unique_ptr<discovery> make_dns_discovery(const endpoint& where);

/// Returns the settings for connections to the sentinels of `where`.
[[nodiscard]] endpoint sentinel_endpoint(const endpoint& where);

}  // namespace tranca::inline v2_1::detail
