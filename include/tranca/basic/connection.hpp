#pragma once

/// @file
/// A thin wrapper around blocking hiredis contexts.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/adapters/detail/application_pool.hpp>
#include <tranca/adapters/detail/forwarding_session.hpp>
#include <tranca/arguments.hpp>
#include <tranca/basic/adapter.hpp>
#include <tranca/basic/options.hpp>
#include <tranca/basic/reply.hpp>
#include <tranca/detail/basic/context_session.hpp>
#include <tranca/detail/basic/owned_pool.hpp>
#include <tranca/detail/basic/recovery.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class holder_store;
}

namespace basic {

/// A blocking connection to Redis. It owns a small pool of hiredis contexts, borrows the application's, or forwards to
/// another client.
///
/// @code
/// tranca::basic::connection server{host, port};
/// server.command({"SET", "greeting", "hello"});
/// @endcode
///
/// Each request takes a context, makes one round trip, and gives the context back. The next request may get another
/// one, so commands that leave state behind, such as SELECT, WATCH and MULTI, are rejected. Every request on a context
/// has a timeout, and none raises SIGPIPE. On macOS and FreeBSD, that does not cover what a context factory or a
/// forwarding function writes itself, so ignore the signal if you use one there.
///
/// Owned contexts are opened on demand, use TCP keepalive, and all lead to the same server. They are replaced after a
/// failure, after fork(), or if the server has closed them.
///
/// A connection remembers the releases that Redis has not confirmed, and repeats them after its next lock operation. Its
/// destructor sends nothing.
///
/// Threads may share a connection, and wait in FIFO order if all its contexts are in use. A connection must outlive the
/// locks and guards that use it.
class connection {
public:
    /// The name of a command followed by its arguments.
    using arguments = tranca::arguments;

    /// Returns a new blocking context that is ready for commands, and whose ownership passes to the connection.
    /// It reports failure by returning null or a context with `err` set, or by throwing.
    using context_factory = std::function<redisContext*()>;

    /// Uses the server at `host` and `port`, with the default options.
    /// @throws error with errc::invalid_argument for a bad host or port.
    connection(const std::string& host, int port) : connection(connection_options{host, port}) {}

    /// Uses a server as the previous constructor does, and rejects the null of an unset environment variable.
    connection(const char* host, int port) : connection(std::string{host != nullptr ? host : ""}, port) {}

    /// Uses the server at `url`, which is a string in one of the forms that connection_options::parse() accepts.
    /// @throws error with errc::invalid_url if the URL is null, is malformed or needs the client tier, or with
    ///     errc::invalid_argument for an invalid setting.
    template <class String, class = std::enable_if_t<std::is_convertible_v<const String&, std::string_view>>>
    explicit connection(const String& url) : connection(connection_options::parse(url)) {}

    /// Uses the server that `options` describes.
    /// @throws error with errc::invalid_argument for a bad option.
    explicit connection(const connection_options& options) {
        detail::hiredis::validate(options);
        const auto open = [options](auto why, auto& address) {
            return detail::hiredis::open_context(options, why, address);
        };
        use(std::make_shared<detail::owned_pool>(open, options.max_connections, options.command_timeout));
    }

    /// Opens its contexts with a function, which lets you set up TLS.
    ///
    /// @param factory The function, which is never called concurrently. Requests use the timeout that it has set with
    ///     redisSetTimeout(), or otherwise two seconds.
    /// @param max_connections The number of contexts that concurrent requests may open. Raise it only if the factory
    ///     always reaches the same server.
    /// @throws error with errc::invalid_argument if `factory` is empty or `max_connections` is not positive.
    explicit connection(context_factory factory, int max_connections = 1) {
        if (!factory) throw error(errc::invalid_argument, "the context factory must not be empty");
        auto open = [factory = std::move(factory)](auto why, auto& /*address*/) {
            return detail::hiredis::open_context(factory, why);
        };
        use(std::make_shared<detail::owned_pool>(std::move(open), max_connections, default_timeout));
    }

    /// Borrows the application's blocking context. Requests use its timeout, or wait up to 30 seconds for a reply if it
    /// has none.
    ///
    /// Read the replies to your own commands before using a lock. Each request verifies this with a pipelined ECHO.
    /// If that check or the connection fails, or a request times out, `context.err` is set. The context is never
    /// reconnected, because redisReconnect() would forget AUTH and SELECT, so repair it yourself or call reset().
    explicit connection(redisContext& context) : borrowed_(std::make_shared<detail::borrowed_context>(context)) {
        use(borrowed_);
    }

    /// Borrows a context as the overload for a reference does, and does not free it.
    /// @throws error with errc::invalid_argument if `context` is null.
    explicit connection(redisContext* context) : connection(dereference(context)) {}

    /// Uses the application's pool or client, whose exceptions become tranca::error.
    ///
    /// @param client The result of pool_adapter() or redis_plus_plus_adapter().
    /// @throws error with errc::invalid_argument if the adapter has no function.
    explicit connection(adapter client) {
        if (client.run || !client.borrow) session_ = std::make_unique<detail::forwarding_session>(std::move(client));
        else use(std::make_shared<detail::application_pool>(std::move(client)));
    }

    /// Forwards every command to a function.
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

    /// Replaces the borrowed context, for example a broken one. Existing locks and guards use the new one too.
    /// @throws error with errc::invalid_argument unless the connection was created with a context.
    void reset(redisContext& context) {
        if (!borrowed_) throw error(errc::invalid_argument, "only a borrowed context can be replaced");
        borrowed_->reset(context);
    }

    /// Replaces the borrowed context as the overload for a reference does, and also rejects null.
    void reset(redisContext* context) { reset(dereference(context)); }

    /// Checks the settings with a PING, which an ACL may deny. Every request connects if necessary, so call
    /// this only to detect a bad configuration early.
    ///
    /// @throws error if the server is unavailable, or rejects the credentials or the database.
    void connect() { detail::hiredis::check_pong(pipeline({{"PING"}}).front()); }

    /// Runs one command, and never applies it twice.
    ///
    /// @return the reply.
    /// @throws error with errc::invalid_argument, before sending anything, if the command is empty or leaves state
    ///     behind.
    /// @throws error for an error reply, or if the connection fails. in_doubt() is true if the command may have run.
    reply command(const arguments& name_and_arguments) {
        const auto words = detail::words_of(name_and_arguments);
        require_stateless(words);
        // A script may return TRYAGAIN itself, after it has written.
        if (detail::runs_a_script(words.front())) return session_->application_command(words);
        return run([&] { return session_->application_command(words); });
    }

    /// Runs commands atomically in one round trip, between MULTI and EXEC. Through a function or redis-plus-plus, they
    /// run as a script instead, which stops at the first error.
    ///
    /// @return an array with one reply per command.
    /// @throws error as command() does.
    reply transaction(const command_list& commands) {
        const auto words = stateless_words_of(commands);
        return run([&] { return session_->transaction(words); });
    }

    /// Runs several commands in one round trip, or in one each through a function or redis-plus-plus.
    ///
    /// @return one reply per command. Error replies are returned rather than thrown.
    /// @throws error if a command is empty or rejected, or if the connection fails.
    [[nodiscard]] std::vector<reply> pipeline(const command_list& commands) {
        const auto words = stateless_words_of(commands);
        return run([&] { return session_->pipeline(words); });
    }

private:
    friend class detail::holder_store;

    static redisContext& dereference(redisContext* context) {
        if (context == nullptr) throw error(errc::invalid_argument, "the redisContext must not be null");
        return *context;
    }

    static void require_stateless(const detail::command_words& words) {
        if (words.empty()) throw error(errc::invalid_argument, "a command must not be empty");
        if (!detail::changes_state(words)) return;
        throw error(errc::invalid_argument,
                    std::string{words.front()} +
                        " is not supported, because the next request may use another context; use transaction(), "
                        "connection_options, a context factory or a context of your own");
    }

    static std::vector<detail::command_words> stateless_words_of(const command_list& commands) {
        auto words = detail::words_of(commands);
        for (const auto& each : words)
            require_stateless(each);
        return words;
    }

    template <class Request>
    std::invoke_result_t<Request> run(const Request& request) {
        return recovery_.run(*session_, detail::operation::application_command, request);
    }

    void use(std::shared_ptr<detail::context_source> source) {
        session_ = std::make_unique<detail::context_session>(std::move(source));
    }

    std::shared_ptr<detail::borrowed_context> borrowed_;  // Null for the other kinds of connection.
    std::unique_ptr<detail::session> session_;
    detail::recovery recovery_;
};

}  // namespace basic
}  // namespace TRANCA_ABI
}  // namespace tranca
