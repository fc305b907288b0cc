#pragma once

/// @file
/// The connection to Redis, which is a pool of hiredis contexts with timeouts and recovery from brief faults.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/adapter.hpp>
#include <tranca/arguments.hpp>
#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/detail/recovery/connection_state.hpp>
#include <tranca/event.hpp>
#include <tranca/options.hpp>
#include <tranca/reply.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class quorum_state;
class server_store;
}  // namespace detail

/// A connection to Redis, for locks and for your own commands. Create one, and share it among all your threads.
///
/// @code
/// tranca::connection server{host, port};
/// server.command("SET", "greeting", "hello");
/// @endcode
///
/// Each call blocks until Redis answers or a timeout expires. The connection opens sockets as it needs them, and
/// replaces those that fail. With a Sentinel or Cluster URL, it also follows a failover.
///
/// **All addresses of a server's host name must lead to that one server**, or two clients could each get the same lock.
///
/// Two calls may use different sockets, so a command that would change the state of a socket throws. Use transaction()
/// instead of MULTI, a lock instead of WATCH, and the database in the URL instead of SELECT.
///
/// Copying a connection is cheap. All copies, and the locks and guards that were made from them, use the same sockets.
///
/// A connection can also borrow your `redisContext`, pool of contexts or client, which must outlive the connection's
/// copies, locks and guards. Threads take turns on a borrowed `redisContext`, but your own hiredis calls must not
/// overlap with those turns, and it is never reconnected. A pool or client may be shared only if it is thread-safe.
/// docs/connections.md compares these choices, and docs/limits.md has the rare cases, such as waits without a timeout.
class connection {
public:
    /// Returns a new blocking context that is ready for commands, and whose ownership passes to the connection.
    /// It reports failure by returning null or a context with `err` set, or by throwing.
    using context_factory = std::function<redisContext*()>;

    /// Uses the server at `host` and `port`, with the default options.
    /// @throws error with errc::invalid_argument for a bad host or port.
    connection(const std::string& host, int port) : connection(connection_options{host, port}) {}

    /// Uses a server as the previous constructor does, and rejects the null of an unset environment variable.
    connection(const char* host, int port) : connection(std::string{host != nullptr ? host : ""}, port) {}

    /// Uses the server at `url`, which is a string in one of the forms that connection_options::parse() accepts.
    /// @throws error with errc::invalid_url if the URL is null or malformed, or as the next constructor does.
    template <class String, class = std::enable_if_t<std::is_convertible_v<const String&, std::string_view>>>
    explicit connection(const String& url) : connection(connection_options::parse(url)) {}

    /// Uses the server that `options` describes.
    /// @throws error with errc::invalid_argument for a bad option, or errc::tls_failed if this build has no TLS.
    explicit connection(const connection_options& options);

    /// Opens its contexts with a function, for a setup that connection_options cannot express.
    ///
    /// @param factory The function, which is never called concurrently. What it refers to must outlive the connection's
    ///     copies, locks and guards. Requests use the timeout that it has set with redisSetTimeout(), or otherwise two
    ///     seconds. An idle context that receives a RESP3 push is replaced.
    /// @param max_connections The number of contexts that concurrent requests may open. Raise it only if the factory
    ///     always reaches the same server.
    /// @throws error with errc::invalid_argument if `factory` is empty or `max_connections` is not positive.
    explicit connection(context_factory factory, int max_connections);

    /// Opens its contexts with a function, as the previous constructor does with a `max_connections` of 1.
    // With a plain context_factory parameter, clang 14 would fail to compile `connection{{.host = "db"}}`. A nullptr is
    // left to the constructor for URLs.
    template <class Factory, std::enable_if_t<std::is_convertible_v<Factory, context_factory> &&
                                                  !std::is_null_pointer_v<std::decay_t<Factory>>,
                                              int> = 0>
    explicit connection(Factory&& factory) : connection(std::forward<Factory>(factory), 1) {}

    /// Uses the application's own context, pool or client.
    ///
    /// @param client A context_adapter, or the result of pool_adapter(), function_adapter() or
    ///     redis_plus_plus_adapter().
    explicit connection(const adapter& client);

    /// Creates another handle to the same pool. A move copies too, so a connection is never empty.
    connection(const connection&) = default;

    /// Makes this handle refer to the pool of another. Existing locks and guards keep the previous one.
    connection& operator=(const connection&) = default;

    /// Sets the function that receives the events of all locks on this connection and its copies, which is how an
    /// application learns that its work has outlasted a TTL. Call this before the connection is used.
    ///
    /// Each acquire reports `asked` and one outcome. Each `acquired` is followed by at most one `lease_lost`, and then
    /// by exactly one of `released`, `release_expired`, `release_taken` and `release_unknown`. Polls, successful
    /// renewals, operations on a detached token and the guards that a forked child inherits report nothing. A
    /// renewing_guard reports a loss on its renewal thread, which a hanging request delays, so use `on_lost` to
    /// interrupt work.
    ///
    /// @param handler A thread-safe function, which runs on the thread of the operation and so delays it. It may use
    ///     the connection, but must not own a copy of it or a lock on it, because it lives as long as the pool. If it
    ///     acquires a lock, it must ignore the events of that lock, or it calls itself forever.
    void on_event(std::function<void(const event&)> handler) const { state_->on_event = std::move(handler); }

    /// Checks the settings with a PING, which an ACL may deny. Every request connects if necessary, so call
    /// this only to detect a bad configuration early.
    ///
    /// @throws error if the server is unavailable, or rejects the credentials or the database.
    void connect() const;

    /// Runs one command, and never applies it twice unless the connection forwards with delivery::may_resend. A
    /// blocking command such as BLPOP occupies a context that a renewal or release may need, so give it a connection of
    /// its own. **It must block for less than `command_timeout`**, or it can pop an element that nobody receives.
    ///
    /// @return the reply.
    /// @throws error with errc::invalid_argument, before sending anything, for an empty or stateful command.
    /// @throws error for an error reply, or if the connection fails. It names the command rather than its arguments,
    ///     and in_doubt() is true if the command may have run.
    reply command(const arguments& name_and_arguments) const;

    /// Runs a command that is written without braces, as in `command("INCRBY", key, 5)`.
    template <class... Words, class = detail::if_words<Words...>>
    reply command(const Words&... words) const {
        return command(arguments{words...});
    }

    /// Runs commands atomically in one round trip, between MULTI and EXEC. Through a function or redis-plus-plus, they
    /// run as a script instead, which stops at the first error.
    ///
    /// @return an array with one reply per command.
    /// @throws error as command() does.
    reply transaction(const command_list& commands) const;

    /// Runs several commands in one round trip, or in one each through a function or redis-plus-plus.
    ///
    /// @return one reply per command. Error replies are returned rather than thrown.
    /// @throws error if a command is empty or rejected, or if the connection fails.
    [[nodiscard]] std::vector<reply> pipeline(const command_list& commands) const;

private:
    friend class detail::quorum_state;
    friend class detail::server_store;

    template <class Request>
    std::invoke_result_t<Request> run(detail::operation kind, const Request& request) const {
        return detail::recovery{*state_->redis, state_->failures, kind}.run(request);
    }

    std::shared_ptr<detail::connection_state> state_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/connection.ipp>
#endif
