#pragma once

// The interface through which the router finds the masters of a deployment.

#include <functional>
#include <memory>

#include <tranca/managed/detail/net/connector.hpp>
#include <tranca/managed/detail/net/failover_listener.hpp>
#include <tranca/managed/detail/protocol/token.hpp>
#include <tranca/managed/detail/topology/route_table.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class discovery {
public:
    virtual ~discovery() = default;

    /// Runs one round. It blocks, so the router calls it on a background thread, one call at a time.
    /// @throws error listing the addresses that were tried.
    [[nodiscard]] virtual topology discover(const discovery_request& wanted) = 0;

    /// Closes the connections that are kept between rounds. Requires that no round is running.
    virtual void disconnect() noexcept = 0;
};

/// @param on_event is called on another thread, and must not block.
[[nodiscard]] std::unique_ptr<discovery> make_sentinel_discovery(std::shared_ptr<connector> servers,
                                                                 std::function<credentials()> sentinel_credentials,
                                                                 sentinel_callback on_event);
[[nodiscard]] std::unique_ptr<discovery> make_cluster_discovery(std::shared_ptr<connector> nodes);
[[nodiscard]] std::unique_ptr<discovery> make_dns_discovery(std::shared_ptr<connector> server);

/// Returns a different number for each client, with which it spreads out its queries.
[[nodiscard]] inline std::uint32_t random_seed() {
    return static_cast<std::uint32_t>(std::hash<std::string_view>{}(token::generate().text()));
}

/// Returns the settings for connections to the sentinels of `where`.
[[nodiscard]] endpoint sentinel_endpoint(const endpoint& where);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
