#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/options.hpp>

namespace tranca::inline v2 {

/// How a TLS session is made. Certificate files are PEM. A new connection reads them again if they have changed.
struct tls_options {
    std::string ca_file{};       ///< Trusted authorities; empty (with ca_directory empty): those of the system.
    std::string ca_directory{};  ///< The same as a directory of hashed names.
    std::string certificate{};   ///< Our own certificate, where the server asks for one.
    std::string private_key{};   ///< The key of `certificate`.
    std::string server_name{};   ///< For SNI and the name check; empty: the host.
    bool verify = true;          ///< Off only for tests: anybody can then pretend to be the server.
};

/// Where Redis is, an account on it, and the time limits for talking to it.
///
///     cache.example.com:6379  or  tcp://cache.example.com:6379                 the same as with redis://
///     redis://worker:p%40ss@cache.example.com:6380/5?command_timeout=200ms     one server
///     rediss://cache.example.com?ca_file=/etc/ssl/redis-ca.pem                 with TLS
///     unix:///run/redis/redis.sock?db=2                                        a socket
///     redis-sentinel://worker:p%40ss@s1.example.com,s2.example.com:26380/mymaster/5
///     redis-cluster://worker:p%40ss@n1.example.com,n2.example.com:7000
///
/// Options in the URL: db, client_name, password_file, and connect_timeout, command_timeout and check_every with their
/// unit (`500ms`, `2s`); with TLS (rediss://, rediss-sentinel://, rediss-cluster://) ca_file, ca_directory,
/// certificate, private_key, server_name and verify (yes or no); with Sentinel or Cluster address_map; with Sentinel
/// sentinel_user, sentinel_password, sentinel_password_file and sentinel_timeout.
///
/// User and password are percent-encoded, and so is an @ anywhere else; a plus stays a plus. No password appears in any
/// text. Nothing is looked up here: the first command finds out whether the host exists.
struct TRANCA_API endpoint {
    /// How a server is reached.
    enum class transport { tcp, tls, unix_socket };

    /// How the servers are found.
    enum class deployment {
        single,    ///< One server, at `host` and `port` or `path`.
        sentinel,  ///< `seeds` are sentinels, who know the master.
        cluster,   ///< `seeds` are some nodes of a Redis Cluster, who know the others.
    };

    /// One server or sentinel.
    struct address {
        std::string host{};      ///< Name or address; IPv6 without brackets.
        std::uint16_t port = 0;  ///< Required. Usually 6379, of a sentinel 26379.

        friend auto operator<=>(const address&, const address&) = default;
    };

    transport kind = transport::tcp;  ///< Decides which of the other members count.
    std::string host = "127.0.0.1";   ///< Name or address; IPv6 without brackets. Only of a single server.
    std::uint16_t port = 6379;        ///< Only of a single server.
    std::string path{};               ///< Of the socket; only for unix_socket.
    std::string user{};               ///< ACL user; empty: the default user.
    std::string password{};           ///< Verbatim; empty: no AUTH is sent.
    std::string password_file{};      ///< Its first line replaces `password`. It is read for each new connection.
    int database = 0;                 ///< SELECTed on every connection, also on reconnects. A Cluster has only 0.
    std::string client_name{};        ///< CLIENT SETNAME; empty: not sent. Must be printable ASCII without spaces.
    timespan connect_timeout{milliseconds{1'000}};  ///< For the socket, TLS and the handshake commands together.
    timespan command_timeout{milliseconds{1'000}};  ///< From sending a command to its reply.
    tls_options tls{};                              ///< Only for transport::tls.

    deployment servers = deployment::single;  ///< One server, Sentinel or Cluster.
    std::vector<address> seeds{};     ///< Sentinels or Cluster nodes. A DNS name stands for all of its addresses.
    std::string master_name{};        ///< As in the sentinels' `sentinel monitor NAME ...`.
    std::string sentinel_user{};      ///< ACL user on the sentinels; empty: the default user.
    std::string sentinel_password{};  ///< Of the sentinels; empty: no AUTH is sent to them.
    /// How long one sentinel may take to connect and reply. A whole round of discovery ends after connect_timeout or
    /// command_timeout, whichever is longer.
    timespan sentinel_timeout{milliseconds{500}};
    /// How long a route stays trusted without a reply. After that, an acquire first confirms it with the sentinels,
    /// the Cluster or DNS. A client that is in use also polls its sentinels at this interval, and a Cluster or DNS at
    /// five times this interval. With 0, the client looks for its server only after a failure or for a new connection.
    timespan check_every{milliseconds{1'000}};
    /// A file whose first line replaces `sentinel_password`. It is read for each new connection.
    std::string sentinel_password_file{};
    /// Translates the addresses that sentinels and Cluster nodes announce, for Docker, NAT and port forwarding. A key
    /// with port 0 matches every port of its host, and a value with port 0 keeps the announced port. TLS verifies the
    /// translated host. In a URL: `address_map=172.17.0.2:6379=localhost:7000,redis-1=localhost`.
    std::map<address, address> address_map{};

    /// Reads a URL. Throws errc::invalid_url or errc::invalid_argument; the text never holds the password. No I/O.
    [[nodiscard]] static endpoint parse(std::string_view url);

    /// Throws errc::invalid_argument if a member is out of range. No I/O.
    void validate() const;

    /// Returns the same settings for one announced server, such as a Cluster node. Applies `address_map`. No I/O.
    [[nodiscard]] endpoint at(const address& server) const;

    /// For people: "redis://worker@host:6380/5", without any password. No I/O.
    [[nodiscard]] std::string printable() const;
};

}  // namespace tranca::inline v2
