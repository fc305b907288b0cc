#pragma once

/// @file
/// Server addresses, connection settings and their URL format.

#include <tranca/managed/detail/config.hpp>

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/managed/options.hpp>
#include <tranca/tls_options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

/// The address of a Redis deployment, together with the credentials and timeouts for connecting to it.
///
/// Either assign the fields directly, or parse one of these URL forms:
///
/// @verbatim
/// redis://worker:p%40ss@cache.example.com:6380/5?command_timeout=200ms     a single server
/// cache.example.com:6379  or  tcp://cache.example.com:6379                 equivalent to redis://
/// rediss://cache.example.com?ca_file=/etc/ssl/redis-ca.pem                 TLS
/// unix:///run/redis/redis.sock?db=2                                        a Unix socket
/// redis-sentinel://worker:p%40ss@s1.example.com,s2.example.com:26380/mymaster/5
/// redis-cluster://worker:p%40ss@n1.example.com,n2.example.com:7000
/// @endverbatim
///
/// `valkey://` and `valkeys://` are equivalent to `redis://` and `rediss://`.
///
/// A URL accepts the following query parameters. Durations need a unit, as in `500ms` or `2s`.
/// - Any URL: `db`, `client_name`, `password_file`, `connect_timeout`, `command_timeout` and `check_every`.
/// - TLS (`rediss`, `rediss-sentinel` and `rediss-cluster`): `ca_file`, `ca_directory`, `certificate`, `private_key`,
///   `server_name` and `verify` (`yes` or `no`).
/// - Sentinel and Cluster: `address_map`.
/// - Sentinel: `sentinel_user`, `sentinel_password`, `sentinel_password_file` and `sentinel_timeout`.
///
/// Percent-encode the user, the password, and an at sign anywhere else. A plus sign is not decoded as a space.
/// Passwords never appear in messages.
///
/// An endpoint is a plain value that performs no I/O, so an unknown host is detected only by the first command.
struct TRANCA_API endpoint {
    enum class transport {
        tcp,          ///< Unencrypted TCP.
        tls,          ///< TLS over TCP.
        unix_socket,  ///< A Unix domain socket.
    };

    /// The type of deployment, which determines how servers are discovered.
    enum class deployment {
        single,    ///< One server, at `host` and `port` or `path`.
        sentinel,  ///< A master that is discovered through the sentinels in `seeds`.
        cluster,   ///< A Redis Cluster that is discovered through the nodes in `seeds`.
    };

    /// The network address of a server or sentinel.
    struct address {
        std::string host{};      ///< A host name or an IP address. Write IPv6 addresses without brackets.
        std::uint16_t port = 0;  ///< The TCP port, which is required. It is usually 6379, or 26379 for a sentinel.

        friend auto operator<=>(const address&, const address&) = default;
    };

    /// The type of connection, which determines which other fields apply.
    transport kind = transport::tcp;

    /// The host name or IP address of a single server. Write IPv6 addresses without brackets.
    std::string host = "127.0.0.1";

    /// The TCP port of a single server.
    std::uint16_t port = 6379;

    /// The path of the socket, for transport::unix_socket.
    std::string path{};

    /// The ACL user, or empty for the default user.
    std::string user{};

    /// The password without percent-encoding, or empty to skip authentication.
    std::string password{};

    /// A file whose first line replaces `password`. It is read for each new connection.
    std::string password_file{};

    /// The database that every connection selects. A Cluster has only database 0.
    int database = 0;

    /// The name for CLIENT SETNAME, in printable ASCII without spaces, or empty to set none.
    std::string client_name{};

    /// The total timeout for connecting, the TLS handshake and setup commands such as AUTH.
    timespan connect_timeout{milliseconds{1'000}};

    /// The timeout from sending a command to receiving its reply.
    timespan command_timeout{milliseconds{1'000}};

    /// The TLS settings, for transport::tls. A new connection reloads their files if they have changed.
    tls_options tls{};

    /// Selects a single server, Sentinel or Cluster.
    deployment servers = deployment::single;

    /// The sentinels or Cluster nodes to contact first. A DNS name stands for all of its addresses.
    std::vector<address> seeds{};

    /// The name under which the sentinels monitor the master.
    std::string master_name{};

    /// The ACL user on the sentinels, or empty for the default user.
    std::string sentinel_user{};

    /// The password of the sentinels, or empty to skip authentication with them.
    std::string sentinel_password{};

    /// How long one sentinel may take to connect and reply. A whole round of discovery ends after connect_timeout or
    /// command_timeout, whichever is longer.
    timespan sentinel_timeout{milliseconds{500}};

    /// How often a client polls its sentinels in the background. It polls a Cluster or DNS at five times this interval,
    /// and stops once it has been unused for client_options::max_idle_time. With 0, the client looks for its server
    /// only after a failure or for a new connection.
    timespan check_every{milliseconds{1'000}};

    /// A file whose first line replaces `sentinel_password`. It is read for each new connection.
    std::string sentinel_password_file{};

    /// Translates the addresses that sentinels and Cluster nodes announce, for Docker, NAT and port forwarding. A key
    /// with port 0 matches every port of its host, and a value with port 0 keeps the announced port. TLS verifies the
    /// translated host. In a URL: `address_map=172.17.0.2:6379=localhost:7000,redis-1=localhost`.
    std::map<address, address> address_map{};

    /// Parses a URL in one of the forms that the class description lists.
    /// @throws error with errc::invalid_url for a malformed URL, or errc::invalid_argument for an invalid setting. The
    ///     message never contains the password.
    [[nodiscard]] static endpoint parse(std::string_view url);

    /// Parses a URL as the other overload does, and rejects null as malformed.
    [[nodiscard]] static endpoint parse(const char* url) { return parse(std::string_view{url != nullptr ? url : ""}); }

    /// Checks that all fields are valid. The constructor of client does this too, and also rejects a user that has
    /// neither a password nor a credentials callback.
    /// @throws error with errc::invalid_argument for an invalid field.
    void validate() const;

    /// Returns a copy of these settings for one announced server, such as a Cluster node, with `address_map` applied.
    [[nodiscard]] endpoint at(const address& server) const;

    /// Formats the endpoint for messages, as a URL without any password.
    [[nodiscard]] std::string printable() const;
};

}  // namespace tranca::inline TRANCA_ABI::managed
