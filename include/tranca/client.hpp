#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <tranca/command.hpp>
#include <tranca/endpoint.hpp>
#include <tranca/error.hpp>
#include <tranca/events.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

namespace detail {
class client_state;
}

/// An account on the server.
struct credentials {
    std::string user{};                                                 ///< Empty: that of the endpoint.
    std::string password{};                                             ///< Or a token. Empty: no AUTH is sent.
    std::optional<std::chrono::system_clock::time_point> expires_at{};  ///< Empty: never.
};

/// How a client behaves. Time limits are in the URL; see endpoint.
///
///     const tranca::counters numbers;
///     tranca::client redis{"redis://localhost", {.on_event = numbers, .max_idle_connections = 4}};
struct client_options {
    /// Called for every event, such as a failure in a destructor; see event and is_failure(). Once the client, its
    /// locks and its guards are destroyed, no call is running or will start, and events that were still queued are
    /// dropped. The last of those destructors waits for calls on other threads, so do not hold anything that the
    /// handler needs.
    std::function<void(const event&)> on_event{};
    /// How many connections for command(), fenced values and `replicas` stay open. Others are closed a second
    /// after their last use.
    std::size_t max_idle_connections = 16;
    /// A connection that was idle for longer is not used again: firewalls and load balancers forget such connections
    /// silently.
    timespan max_idle_time{milliseconds{60'000}};
    /// Fences still grow if the server's clock is set back by less than this. The server keeps the last fence of a name
    /// for that long, in about 250 bytes. A quorum_mutex always keeps it for 15 minutes. A semaphore's recorded limit
    /// also outlasts its last lease by this time; see semaphore.
    timespan max_clock_setback{milliseconds{30'000}};
    /// For passwords that change, such as IAM or Entra tokens. It replaces the endpoint's password, but not that of the
    /// sentinels. It is called for each new connection, on a thread of its own, and never twice at the same time.
    /// Open connections are replaced without a gap after three quarters of the time until `expires_at`.
    /// If it is slow or throws, the last credentials are tried. A call may still run after the client is destroyed.
    std::function<tranca::credentials()> credentials{};
    /// Like `credentials`, but for the sentinels. It replaces endpoint::sentinel_password.
    std::function<tranca::credentials()> sentinel_credentials{};
};

/// The connections to Redis that locks share. Most processes need one client.
///
///     tranca::client redis{"redis://localhost:6379"};
///     tranca::mutex invoices{redis, "invoices"};
///     redis.command("PING");
///     tranca::client watched{"redis-sentinel://s1,s2,s3/mymaster"};   // finds the master, and follows a failover
///     tranca::client all{"redis-cluster://n1,n2,n3"};                  // finds the node of each key
///
/// Guarantees
/// - Any number of threads may use it, but not while it is moved.
/// - All locks, threads and waiters share two connections for each server: one for requests, one for notices.
///   Only command(), transaction(), find_locks(), fenced values and the `replicas` option open more.
/// - Destroying it ends all waits with errc::stopped. Guards that are still held can be released afterwards.
///   For that reason, a lock that is made from a temporary client does not compile.
/// - The destructor passes every pending completion to its executor before it returns, so it must not be called while
///   holding anything that an executor or event handler needs. It may be called from within either.
/// - Its threads have ended once it is destroyed, together with its locks and guards. Only a name look-up or a call of
///   client_options::credentials may go on. A plug-in that contains tranca stays mapped after dlclose().
/// - A child made by fork() uses new connections, and leaves those of its parent alone.
/// - Waits, renewals and releases follow a failover of Sentinel or Cluster, and a change of a server's DNS name.
///
/// Not guaranteed
/// - That the server exists: the first command finds out.
/// - Service while a hash slot of a Cluster moves. Its locks are kept, but waits and releases are retried until then.
/// - Exclusion over a failover. The new master may lack the last grants, and an old master that is cut off continues to
///   grant to clients that reach it. Fences still grow; see also the `replicas` option of each lock.
class TRANCA_API client {
public:
    /// Takes the URL of an endpoint. Throws errc::invalid_url or errc::invalid_argument. No I/O.
    explicit client(std::string_view url, client_options options = {});

    /// Throws errc::invalid_argument. No I/O.
    explicit client(endpoint where, client_options options = {});

    client(client&&) noexcept = default;
    client& operator=(client&& other) noexcept;
    ~client();

    /// Runs one command on a pooled connection, in one round trip. It is not repeated if its reply is lost.
    ///
    /// In a Cluster, the first key selects the node, and a command without a key goes to the node of hash slot 0.
    /// @throws error for an error reply or a failed connection; `in_doubt()` tells whether the command may have run.
    ///         Commands that change the state of a connection, such as SELECT, MULTI, WATCH and SUBSCRIBE, are rejected
    ///         with errc::invalid_argument before anything is sent.
    template <request_argument... Arguments>
    reply command(const Arguments&... arguments) {
        return run(request{arguments...});
    }

    /// The same for a request made before.
    reply run(const request& command);

    /// Runs commands between MULTI and EXEC, and returns the replies to them. Throws error replies. One round
    /// trip. In a Cluster all keys must share a slot. Rejects the same commands as command().
    reply transaction(const request& commands);

    /// The settings it was made with.
    [[nodiscard]] const endpoint& where() const noexcept;

    /// The last known server. With Sentinel: the master found last; in a Cluster: the node of
    /// `slot_key`. Without a host: not known yet. No I/O.
    [[nodiscard]] endpoint server(std::string_view slot_key = {}) const;

private:
    friend struct detail::internals;

    std::shared_ptr<detail::client_state> state_;
    std::shared_ptr<void> event_scope_;  // see client_state::open_event_scope()
};

}  // namespace tranca::inline v2
