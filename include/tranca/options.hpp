#pragma once

/// @file
/// The options of connections and locks. In C++17, assign the fields that you need, or pass just a TTL in braces:
///
/// @code
/// const tranca::px_lock invoices{connection, "invoices", {30s}};
/// @endcode

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/time.hpp>
#include <tranca/tls_options.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// The timeout for connecting and for each round trip, unless another one is configured.
inline constexpr milliseconds default_timeout{2'000};

/// The longest pause of a waiter by default. With jitter, it allows 50 to 100 attempts per second.
inline constexpr milliseconds default_max_poll{20};

/// The address of a sentinel or a Cluster node.
struct server_address {
    std::string host;  ///< A host name or an IP address, which stands for one server.
    int port = 0;      ///< The TCP port.
};

/// Tells a connection where the server is and how to log in.
struct connection_options {
    std::string host = "127.0.0.1";  ///< A host name or an IP address.
    int port = 6379;                 ///< The TCP port.
    std::string unix_socket{};       ///< The path of a Unix socket, which replaces host and port if it is set.
    std::string user{};              ///< An ACL user, or empty for the default user.
    std::string password{};          ///< The password, or empty to skip authentication.
    int database = 0;                ///< The database to select.

    timespan connect_timeout{default_timeout};  ///< The timeout for connecting, excluding DNS, and again for TLS.
    timespan command_timeout{default_timeout};  ///< The timeout for a round trip, and for the wait for a free context.
    int max_connections = 16;                   ///< The number of contexts that requests may open to each server.
    std::optional<tls_options> tls{};           ///< Enables TLS, which needs hiredis_ssl and OpenSSL.

    std::vector<server_address> cluster{};    ///< Some nodes of a Cluster, which replace host and port.
    std::vector<server_address> sentinels{};  ///< All sentinels, nearest first, which replace host and port.
    std::string master_name{};                ///< The name by which the sentinels know the master.
    std::string sentinel_user{};              ///< The ACL user on the sentinels, or empty for the default user.
    std::string sentinel_password{};          ///< The password of the sentinels, or empty if they have none.

    /// A request first asks where the master is, unless another one has done so within this time. The default is 250 ms
    /// with Sentinel and 1 s in a Cluster. A host name is resolved again only if this is set, because a renewal may
    /// have to wait for that lookup. Dead DNS can then end a lease. See "DNS timeout" in docs/deployment.md.
    std::optional<timespan> check_every{};

    /// Supplies the password for each new context, except on the sentinels, for credentials that expire. With Sentinel
    /// or Cluster, copies of it may be called concurrently. It must not use the connection. If it throws, the request
    /// fails with the temporary errc::connect_failed, whose message quotes the exception.
    std::function<std::string()> fetch_password{};

    /// Parses `host:port`, `redis://user:password@host:port/database`, the same with `rediss://` for TLS, or
    /// `unix:///path`. `valkey://` and `valkeys://` are equivalent to the first two schemes. The query parameters are
    /// `db`, `connect_timeout`, `command_timeout`, `max_connections`, `check_every` and those of tls_options.
    ///
    /// Those four schemes also have a form for Cluster, as in `redis-cluster://n1,n2,n3`, and one for Sentinel, as in
    /// `redis-sentinel://s1,s2,s3/master_name/database`, with the parameters `sentinel_user` and `sentinel_password`.
    ///
    /// @throws error with errc::invalid_url if the URL is malformed. The message never contains the password.
    [[nodiscard]] static connection_options parse(std::string_view url);

    /// Parses a URL as the other overload does, and rejects the null of an unset environment variable as malformed.
    [[nodiscard]] static connection_options parse(const char* url) {
        return parse(std::string_view{url != nullptr ? url : ""});
    }
};

/// Configures a naive_lock, which has no TTL.
struct naive_lock_options {
    std::string prefix = "lock:";         ///< Precedes the name in the key. For a namespace, use "staging:lock:".
    timespan poll{milliseconds{1}};       ///< The shortest pause between attempts while waiting.
    timespan max_poll{default_max_poll};  ///< The pause grows up to this limit, but is never shorter than `poll`.
};

/// Configures any lock that has a TTL.
struct lock_options {
    timespan ttl{milliseconds{10'000}};   ///< How long Redis keeps the lock unless guard::extend() is called.
    std::optional<timespan> margin{};     ///< The guard turns false at least this long before the TTL ends.
                                          ///< The default is ttl / 10.
    timespan poll{milliseconds{1}};       ///< The shortest pause between attempts while waiting.
    std::string prefix = "lock:";         ///< Precedes the name in the key. For a namespace, use "staging:lock:".
    timespan max_poll{default_max_poll};  ///< The pause grows up to this limit, but is never shorter than `poll`.
};

/// The clock with which a semaphore timestamps and expires permits. Tests replace it to simulate clock skew.
using wall_clock = std::function<std::chrono::system_clock::time_point()>;

/// Configures a clock_semaphore, fair_semaphore or guarded_semaphore. All its clients must use the same TTL, because
/// each one expires the permits of the others.
struct semaphore_options {
    timespan ttl{milliseconds{10'000}};   ///< How long a permit lasts unless guard::extend() is called.
    std::optional<timespan> margin{};     ///< The guard turns false at least this long before the TTL ends.
                                          ///< The default is ttl / 10.
    timespan poll{milliseconds{1}};       ///< The shortest pause between attempts while waiting.
    wall_clock now{};                     ///< The clock to read, or empty for std::chrono::system_clock.
    timespan max_poll{default_max_poll};  ///< The pause grows up to this limit, but is never shorter than `poll`.
};

/// Configures the lock that a guarded_semaphore holds during each attempt.
struct helper_lock_options {
    timespan ttl{milliseconds{10'000}};  ///< The lock's TTL. An attempt that outlasts it gets no permit.
    timespan wait{milliseconds{2'000}};  ///< How long try_acquire() waits for the lock while permits are free.
    std::string prefix = "lock:";        ///< Precedes the name in the lock's key. All clients must use the same one.
};

struct atomic_semaphore_options {
    timespan ttl{milliseconds{10'000}};        ///< How long a permit lasts unless guard::extend() is called.
    std::optional<timespan> margin{};          ///< The guard turns false at least this long before the TTL ends.
                                               ///< The default is ttl / 10.
    timespan poll{milliseconds{1}};            ///< The shortest pause between attempts while waiting.
    std::string prefix = "atomic-semaphore:";  ///< The key is the prefix followed by the name.
    timespan max_poll{default_max_poll};       ///< The pause grows up to this limit, but is never shorter than `poll`.
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/options.ipp>
#endif
