#pragma once

/// @file
/// A thin wrapper around a blocking hiredis connection.

#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/basic/adapter.hpp>
#include <tranca/basic/options.hpp>
#include <tranca/basic/reply.hpp>
#include <tranca/detail/basic/context_session.hpp>
#include <tranca/detail/basic/forwarding_session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class holder_store;
}

namespace basic {

/// A blocking connection to Redis. It owns or borrows a redisContext, or forwards to the application's pool or client.
///
/// @code
/// tranca::basic::connection server{host, port};
/// server.command({"SET", "greeting", "hello"});
/// @endcode
///
/// Every request on a context has a timeout, and none raises SIGPIPE. An owned context uses TCP keepalive. It is opened
/// on first use, and again after a failure, after fork(), or if the server has closed it. Because that would silently
/// undo SELECT, AUTH and HELLO, they are rejected in favor of connection_options. If it discards a WATCH or an open
/// MULTI, your next command fails, and so does the transaction that relied on the WATCH.
///
/// Threads may share a connection, and then take turns on its context in FIFO order. Blocking commands, WATCH, MULTI
/// and direct use of the context need an unshared one. A connection must outlive the locks and guards that use it.
class connection {
public:
    /// The name of a command followed by its arguments, all of which are binary-safe.
    using arguments = std::vector<std::string_view>;

    /// Returns a new blocking context that is ready for commands, and whose ownership passes to the connection.
    /// It reports failure by returning null or a context with `err` set, or by throwing.
    using context_factory = std::function<redisContext*()>;

    /// Uses the server at `host` and `port`, with the default options.
    /// @throws error with errc::invalid_argument for a bad host or port.
    connection(const std::string& host, int port) : connection(connection_options{host, port}) {}

    /// Uses the server at `url`, which is a string in one of the forms that connection_options::parse() accepts.
    /// @throws error with errc::invalid_url if the URL is null, is malformed or needs the client tier, or with
    ///     errc::invalid_argument for an invalid setting.
    template <class String, class = std::enable_if_t<std::is_convertible_v<const String&, std::string_view>>>
    explicit connection(const String& url) : connection(connection_options::parse(view_of(url))) {}

    /// Uses the server that `options` describes.
    /// @throws error with errc::invalid_argument for a bad option.
    explicit connection(const connection_options& options)
        : session_(std::make_unique<detail::context_session>(
              [options] { return detail::hiredis::open_context(options).release(); }, options.command_timeout)) {
        detail::hiredis::validate(options);
    }

    /// Calls `factory` whenever it needs a context, which lets you set up TLS. Requests use the timeout that the
    /// factory has set with redisSetTimeout(), or otherwise two seconds.
    /// @throws error with errc::invalid_argument if `factory` is empty.
    explicit connection(context_factory factory)
        : session_(std::make_unique<detail::context_session>(std::move(factory), std::nullopt)) {}

    /// Borrows the application's blocking context. Requests use its timeout, or two seconds if it has none.
    ///
    /// Read the replies to your own commands before using a lock. Each request verifies this with a pipelined ECHO.
    /// If that check or the connection fails, or a request times out, `context.err` is set. The context is never
    /// reconnected, because redisReconnect() would forget AUTH and SELECT, so repair it yourself or call reset().
    explicit connection(redisContext& context) : session_(std::make_unique<detail::context_session>(context)) {}

    /// Forwards every command to the application's pool or client, whose exceptions become tranca::error.
    ///
    /// Each command may use another connection, so commands such as WATCH and SELECT are rejected, pipeline() takes one
    /// round trip per command, and transaction() runs as a script that stops at the first error.
    ///
    /// @param client The result of pool_adapter() or redis_plus_plus_adapter().
    /// @throws error with errc::invalid_argument if the adapter has no function.
    explicit connection(adapter client) : session_(std::make_unique<detail::forwarding_session>(std::move(client))) {}

    /// Forwards every command to a function, in the same way as to an adapter.
    ///
    /// @param run The function that runs one command.
    /// @param sends Whether `run` may resend a command. If so, an attempt on a busy lock takes a second round trip, and
    ///     a release that finds its lock gone returns release_result::unknown.
    /// @throws error with errc::invalid_argument if `run` is empty.
    explicit connection(command_function run, delivery sends = delivery::may_resend)
        : connection(adapter{std::move(run), sends}) {}

    /// Connections cannot be copied or moved, because locks and guards refer to them.
    connection(const connection&) = delete;

    /// Connections cannot be copied or moved, because locks and guards refer to them.
    connection& operator=(const connection&) = delete;

    /// Borrows `context` from now on, for example to replace a broken one. Existing locks and guards use it too.
    /// @throws error with errc::invalid_argument if this is a forwarding connection.
    void reset(redisContext& context) { session_->reset(context); }

    /// Returns whether the connection uses one context that belongs to the application.
    [[nodiscard]] bool is_borrowed() const noexcept { return session_->is_borrowed(); }

    /// Connects if necessary. Every request does this, so call it only to detect a bad configuration early.
    ///
    /// @return the context, which stays valid until the next request. Do not send SELECT, WATCH or MULTI through it,
    ///     because the connection could not tell that a reconnect discards them.
    /// @throws error if no usable context is available, as on any forwarding connection. Test that with PING instead.
    redisContext& connect() { return session_->connect(); }

    /// Runs one command, which is never retried. It must have exactly one reply, which rules out Pub/Sub commands.
    ///
    /// @return the reply.
    /// @throws error for an error reply, or if the connection fails. in_doubt() is true if the command may have run.
    reply command(const arguments& name_and_arguments) {
        return session_->run_command(name_and_arguments, detail::sender::application);
    }

    /// Runs commands atomically between MULTI and EXEC, in one round trip. Like any EXEC, this cancels a WATCH.
    ///
    /// @return an array with one reply per command.
    /// @throws error as command() does, or with errc::try_again if a watched key has changed or its WATCH was lost.
    reply transaction(std::vector<arguments> commands) {
        return session_->run_transaction(std::move(commands), detail::sender::application);
    }

    /// Runs several commands in one round trip.
    ///
    /// @return one reply per command. Error replies are returned rather than thrown.
    /// @throws error if a command is empty or rejected, or if the connection fails.
    [[nodiscard]] std::vector<reply> pipeline(const std::vector<arguments>& commands) {
        return session_->pipeline(commands);
    }

    /// Deleted because each command needs its own braces. Otherwise, two string literals would be mistaken for a pair
    /// of iterators.
    template <class Char>
    void transaction(std::initializer_list<const Char*>) = delete;

    /// Deleted because each command needs its own braces, as for transaction().
    template <class Char>
    void pipeline(std::initializer_list<const Char*>) = delete;

private:
    friend class detail::holder_store;

    static std::string_view view_of(std::string_view url) noexcept { return url; }
    static std::string_view view_of(const char* url) noexcept { return url != nullptr ? url : ""; }  // For getenv().

    const std::unique_ptr<detail::session> session_;
};

}  // namespace basic
}  // namespace TRANCA_ABI
}  // namespace tranca
