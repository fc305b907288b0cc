#pragma once

/// @file
/// The Redis client that all managed locks and semaphores use.

#include <tranca/arguments.hpp>
#include <tranca/managed/detail/config.hpp>
#include <tranca/reply.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <tranca/error.hpp>
#include <tranca/managed/endpoint.hpp>
#include <tranca/managed/events.hpp>
#include <tranca/managed/key.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
class client_state;
}

struct credentials {
    /// The ACL user, or empty to use the one in the endpoint.
    std::string user{};

    /// The password or access token, or empty to skip authentication if there is no user either.
    std::string password{};

    /// The time at which the credentials expire, or empty if they never do.
    std::optional<std::chrono::system_clock::time_point> expires_at{};
};

/// Configures a client. Timeouts are part of the endpoint or its URL.
///
/// @code
/// const tranca::managed::counters metrics;
/// tranca::managed::client monitored{url, {.on_event = metrics, .max_idle_connections = 4}};
/// @endcode
struct client_options {
    /// Receives every event, including failures that cannot be thrown; see event and is_failure(). Once the client, its
    /// locks and its guards are destroyed, no call is running or will start, and events that were still queued are
    /// dropped. The last of those destructors waits for calls on other threads, so do not hold anything that the
    /// handler needs.
    ///
    /// A slow handler delays either the call that reports the event or the client's later events. Unless the event is a
    /// failure, it also delays asynchronous completions. It never delays lease renewal or guard::lost().
    std::function<void(const event&)> on_event{};

    /// The number of idle connections that stay in the pool for client::command(), fenced values and the `replicas`
    /// option. Any others are closed one second after their last use. Commands that do not block share this many
    /// connections per server, but at least 16, and wait for a free one.
    std::size_t max_idle_connections = 16;

    /// The idle time after which a connection is no longer reused, because firewalls and load balancers silently drop
    /// idle connections. A client that polls (see endpoint::check_every) stops polling and closes its connections once
    /// it has been unused for this long.
    timespan max_idle_time{milliseconds{60'000}};

    /// The largest backward step of the server's clock across which fencing tokens still increase.
    ///
    /// The server remembers the last fencing token of each lock for this long, which takes about 250 bytes, except that
    /// a quorum_mutex always uses 15 minutes. A semaphore's recorded limit also outlasts its last lease by this time.
    timespan max_clock_setback{milliseconds{30'000}};

    /// Provides rotating credentials, such as IAM or Entra tokens, in place of endpoint::password.
    ///
    /// The function is called for each new connection, on a separate thread and never concurrently. If it is slow or
    /// throws, the previous credentials are tried. Open connections are replaced without interruption after three
    /// quarters of the time until `expires_at`. A call may still be running after the client has been destroyed.
    std::function<tranca::managed::credentials()> credentials{};

    /// Provides rotating credentials in place of endpoint::sentinel_password, in the same way as `credentials`.
    std::function<tranca::managed::credentials()> sentinel_credentials{};

    /// How many of this client's waiters may be queued on the server for one semaphore or shared_mutex. Further ones
    /// wait in this process, at no cost to Redis. Waits of up to ten seconds have a separate allowance
    /// of eight times as many. The value must be positive.
    std::size_t max_queued_waiters = 256;
};

/// Manages the Redis connections and background threads that locks share. Most processes need only one client.
///
/// @code
/// tranca::managed::client redis{url};  // For example, "redis://localhost:6379" or "redis-cluster://n1,n2,n3".
/// redis.command("PING");      // Optional, but detects a wrong address or password early.
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// @endcode
///
/// **Connections.** The client connects on first use. All locks share two connections per server, one for requests and
/// one for Pub/Sub notifications. Only command(), transaction(), find_locks(), fenced values and the `replicas` option
/// open more. After fork(), the child opens new connections and leaves those of its parent alone.
///
/// **Failover.** Waits, renewals and releases follow a Sentinel or Cluster failover and a change of the server's DNS
/// record. While a Cluster hash slot migrates, its locks are kept, but waits and releases may have to retry until the
/// migration ends. Mutual exclusion is not guaranteed across a failover, because the new master may lack the latest
/// grants, and a partitioned old master keeps granting locks to the clients that reach it. Fencing tokens still
/// increase unless the new master's clock is behind, and the `replicas` option reduces the risk.
///
/// **Thread safety.** Any number of threads may use a client concurrently, except while it is being moved.
class TRANCA_API client {
public:
    /// Creates a client from a URL, without connecting.
    ///
    /// @param url The address and connection settings, in the format that endpoint describes.
    /// @param options The event handler, credential providers and other settings.
    /// @throws error with errc::invalid_url for a malformed URL, or errc::invalid_argument for an invalid setting.
    explicit client(std::string_view url, client_options options = {});

    /// Creates a client from a URL as the other overload does, and throws errc::invalid_url for the null that getenv()
    /// returns if a variable is unset.
    explicit client(const char* url, client_options options = {}) : client(endpoint::parse(url), std::move(options)) {}

    /// Creates a client for a single server without a password, without connecting.
    ///
    /// @param host A host name or an IP address.
    /// @param port The TCP port.
    /// @param options The event handler, credential providers and other settings.
    /// @throws error with errc::invalid_argument for an invalid host, port or setting.
    template <std::integral Port>  // With a plain int, client{url, {}} would mean port 0.
    client(std::string_view host, Port port, client_options options = {})
        : client(single_server(host, static_cast<std::int64_t>(port)), std::move(options)) {}

    /// Creates a client as the previous constructor does, and rejects the null of an unset environment variable.
    template <std::integral Port>
    client(const char* host, Port port, client_options options = {})
        : client(std::string_view{host != nullptr ? host : ""}, port, std::move(options)) {}

    /// Creates a client from an endpoint, without connecting.
    ///
    /// @param where The address and connection settings.
    /// @param options The event handler, credential providers and other settings.
    /// @throws error with errc::invalid_argument for an invalid setting.
    explicit client(endpoint where, client_options options = {});

    /// Takes over another client, whose locks and guards keep working.
    client(client&&) noexcept = default;

    /// Shuts this client down as the destructor does, and takes over `other`.
    client& operator=(client&& other) noexcept;

    /// Ends all waits with errc::stopped. Guards that are still held can be released afterward.
    ///
    /// The destructor passes every pending completion to its executor before it returns, so do not call it while
    /// holding anything that an executor or event handler needs. It may be called from within either.
    ///
    /// The background threads have ended once the client, its locks and its guards are all destroyed. Only DNS
    /// resolution or a call of client_options::credentials may still be running. A plugin that contains tranca stays
    /// mapped after dlclose().
    ~client();

    /// Runs one command on a pooled connection, in one round trip. It is not repeated if its reply is lost.
    ///
    /// The call may wait up to endpoint::command_timeout for a free connection, and may then have to connect. Neither
    /// shortens the timeout for the reply.
    ///
    /// In a Cluster, the first key selects the node, and a command without a key goes to the node of hash slot 0.
    ///
    /// @param name_and_arguments The command, as in `{"INCRBY", key, 5}`.
    /// @return the reply.
    /// @throws error for an error reply or a failed connection; `in_doubt()` tells whether the command may have run.
    ///         Commands that change the state of a connection, such as SELECT, MULTI, WATCH and SUBSCRIBE, are rejected
    ///         with errc::invalid_argument before anything is sent.
    reply command(const arguments& name_and_arguments);

    /// Runs a command that is written without braces, as in `command("INCRBY", key, 5)`.
    template <class... Words, class = detail::if_words<Words...>>
    reply command(const Words&... words) {
        return command(arguments{words...});
    }

    /// Runs commands atomically between MULTI and EXEC, in one round trip.
    ///
    /// @param commands The commands to run. In a Cluster, all their keys must be in the same hash slot.
    /// @return an array with one reply per command.
    /// @throws error as command() does. If one command fails during EXEC, the others still run and in_doubt() is true.
    reply transaction(const command_list& commands);

    /// Returns the endpoint with which the client was created.
    [[nodiscard]] const endpoint& where() const noexcept;

    /// Returns the last known server, such as the current Sentinel master, without contacting Redis.
    ///
    /// @param slot_key In a Cluster, the key whose node to return.
    /// @return an endpoint for that single server. Its host is empty if the server has not been discovered yet.
    [[nodiscard]] endpoint server(std::string_view slot_key = {}) const;

private:
    friend struct detail::internals;

    [[nodiscard]] static endpoint single_server(std::string_view host, std::int64_t port);

    std::shared_ptr<detail::client_state> state_;
    std::shared_ptr<void> event_scope_;  // See client_state::open_event_scope().
};

}  // namespace tranca::inline TRANCA_ABI::managed
