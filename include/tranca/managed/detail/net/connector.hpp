#pragma once

// Opens the connections of a client, each with the credentials that are valid at that time.
//
// Rotating credentials come from client_options::credentials or endpoint::password_file, and are fetched on a separate
// thread for each new connection. If the fetch is slow or fails, the previous credentials are tried first, so that a
// broken connection is replaced in time to renew the held locks.
//
// The class is thread-safe. Opening a connection blocks, so it must be done on a background thread.

#include <condition_variable>
#include <mutex>

#include <tranca/managed/client.hpp>
#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/topology/query.hpp>
#include <tranca/managed/detail/topology/route_table.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class connector : public std::enable_shared_from_this<connector> {
public:
    connector(endpoint where, std::function<credentials()> source);

    /// Connects to a master, and sets connection::replace_at if the credentials expire.
    /// @throws error like the constructor of connection, or with errc::connect_failed for a node of another Cluster.
    [[nodiscard]] connection open(const endpoint::address& server, server_role role = server_role::any);

    /// Like open(), but waits for fresh credentials without falling back, since the old connection still works.
    [[nodiscard]] connection open_replacement(const endpoint::address& server, server_role role = server_role::any);

    /// Connects to a sentinel or node for discovery, which checks its identity itself.
    [[nodiscard]] connection open_source(const discovery_source& source, clock::time_point until);
    [[nodiscard]] endpoint endpoint_of(const discovery_source& source) const;

    /// Sets the address and the node IDs that new connections to masters rely on.
    void set_topology(std::shared_ptr<const topology> latest) noexcept;

    [[nodiscard]] bool has_changing_credentials() const noexcept { return source_ != nullptr; }
    [[nodiscard]] const endpoint& where() const noexcept { return where_; }

private:
    [[nodiscard]] connection open_master(const endpoint::address& server,
                                         const std::function<connection(const endpoint&)>& connect);
    [[nodiscard]] connection open_at(const endpoint& target, server_role role, clock::time_point until);
    [[nodiscard]] std::uint64_t start_fetch();
    void run_fetch() noexcept;
    [[nodiscard]] std::optional<credentials> fallback_credentials(std::uint64_t fetch);
    [[nodiscard]] credentials await_fetch(std::uint64_t fetch, clock::time_point until);
    [[nodiscard]] connection open_with(const credentials& login, endpoint target, server_role role,
                                       clock::time_point until);

    const endpoint where_;
    const std::function<credentials()> source_;  // Null if the credentials are static.
    std::atomic<bool> was_accepted_ = false;     // A server has accepted credentials from source_ before.

    std::mutex mutex_;  // Guards the members below.
    std::condition_variable fetched_;
    std::shared_ptr<const topology> topology_;
    bool is_fetching_ = false;
    std::uint64_t completed_fetches_ = 0;
    std::optional<credentials> latest_;
    std::optional<error> failure_;  // Set if the last fetch failed.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
