#pragma once

// Opens the contexts that a basic::connection owns.

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/basic/options.hpp>
#include <tranca/detail/basic/fifo_condition.hpp>
#include <tranca/detail/basic/tcp_connect.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

/// The reason for opening a context, which decides where it may lead.
enum class purpose {
    first,        ///< No context is open, and none has failed.
    replacement,  ///< No context is open, because of a failure.
    addition,     ///< Other contexts are open, so this one has to reach the same server.
};

/// Throws errc::invalid_argument for bad options. The message omits the host, which might be a URL with a password.
inline void validate(const basic::connection_options& options) {
    const auto require = [](bool is_valid, const char* rule) {
        if (!is_valid) throw error(errc::invalid_argument, rule);
    };
    require((options.host + options.unix_socket).find('\0') == std::string::npos,
            "host and unix_socket must not contain a NUL byte");
    require(options.unix_socket.size() <= os::max_unix_socket_path, "unix_socket is too long");
    if (options.unix_socket.empty()) {
        require(!options.host.empty() && options.host.find_first_of("/@ ,;=?") == std::string::npos,
                "host must be a host name or an IP address");
        require(options.port >= 1 && options.port <= 65'535, "port must be from 1 to 65535");
    }
    require(options.user.empty() || !options.password.empty(), "a user needs a password");
    require(options.database >= 0, "database must not be negative");
    require_positive(options.connect_timeout, "connect_timeout");
    require_positive(options.command_timeout, "command_timeout");
}

/// Throws unless a reply to PING shows that the server accepts requests. An ACL may deny the command itself.
inline void check_pong(const basic::reply& pong) {
    if (pong.is_error() && is_unavailable(pong.text())) throw to_error(pong.text());
}

/// Logs in and selects the database in one round trip. If neither is necessary, `must_test` sends a PING instead. A full
/// server accepts a connection before it rejects it, which would fail a request that another context could have served.
inline void handshake(redisContext& context, const basic::connection_options& options, bool must_test) try {
    const auto database = std::to_string(options.database);
    std::vector<command_words> commands;
    if (!options.user.empty()) commands.push_back({"AUTH", options.user, options.password});
    else if (!options.password.empty()) commands.push_back({"AUTH", options.password});
    if (options.database != 0) commands.push_back({"SELECT", database});
    if (commands.empty() && must_test) commands.push_back({"PING"});
    if (commands.empty()) return;

    const auto replies = round_trip(context, commands, options.command_timeout);
    for (std::size_t i = 0; i < replies.size(); ++i) {
        if (!replies[i].is_error()) continue;
        const auto name = commands[i].front();
        const auto message = replies[i].text();
        if (name == "PING") return check_pong(replies[i]);
        if (name == "SELECT") throw to_error(message);
        // Only the first word is reported, because a server that does not know AUTH quotes its arguments.
        const auto first_word = printable(message.substr(0, message.find(' ')));
        throw error(classify_error_reply(message), "AUTH failed with " + first_word);
    }
} catch (const error& failure) {
    throw with_effect(failure, effect::none);  // The caller's command has not been sent.
}

/// Takes ownership of the context that `connect` returns, and sets its socket options.
template <class Connect>
[[nodiscard]] context_ptr adopt(const Connect& connect, const std::string& description) {
    constexpr std::chrono::seconds keepalive_idle{15}, keepalive_interval{5};
    os::reserve_standard_streams();
    context_ptr context{connect()};
    require_usable(context.get(), description);
    if (os::is_standard_stream(context->fd))
        throw error(errc::connect_failed, description + ": the socket has the descriptor of a standard stream");
    os::close_on_exec(context->fd);
    if (!os::has_keepalive(context->fd)) os::enable_keepalive(context->fd, keepalive_idle, keepalive_interval);
    return context;
}

/// Returns the addresses to try, in the order of the resolver. Unless a failure has come in between, the previous address
/// goes first, so that an idle timeout does not move the connection.
[[nodiscard]] inline std::vector<os::numeric_address> addresses_for(const basic::connection_options& options,
                                                                    purpose why, const os::numeric_address& previous) {
    if (!options.unix_socket.empty()) return {};
    if (why == purpose::addition) return {previous};
    const auto answer = os::look_up(options.host, options.port);
    auto addresses = os::ipv4_first(answer);
    if (addresses.empty()) throw error(errc::connect_failed, printable(options.host) + ": " + answer.reason);
    const auto found = std::find(addresses.begin(), addresses.end(), previous);
    if (found != addresses.end() && why == purpose::first) std::rotate(addresses.begin(), found, addresses.end());
    return addresses;
}

/// Connects to a Unix socket, or else to one of `addresses`, which it stores in `address`.
[[nodiscard]] inline context_ptr connect_to(const basic::connection_options& options,
                                            const std::vector<os::numeric_address>& addresses,
                                            os::numeric_address& address) {
    const bool is_tcp = options.unix_socket.empty();
    const auto server = printable(is_tcp ? options.host + ':' + std::to_string(options.port) : options.unix_socket);
    const auto connect = [&] {
        if (is_tcp) return connect_tcp(addresses, options.connect_timeout, server, address);
        return context_ptr{
            ::redisConnectUnixWithTimeout(options.unix_socket.c_str(), os::to_timeval(options.connect_timeout))};
    };
    auto context = adopt(connect, server);
    ::redisSetTimeout(context.get(), os::to_timeval(options.command_timeout));
    return context;
}

/// Opens a context as `options` describe. `address` is that of the previous one, and is updated.
[[nodiscard]] inline context_loan open_context(const basic::connection_options& options, purpose why,
                                               os::numeric_address& address) {
    auto context = connect_to(options, addresses_for(options, why, address), address);
    handshake(*context, options, why == purpose::addition);
    return {std::move(context), options.command_timeout};
}

/// Opens a context with the application's factory, and gives it the default timeout unless it has one.
[[nodiscard]] inline context_loan open_context(const std::function<redisContext*()>& factory, purpose why) {
    const auto connect = [&] {
        try {
            const os::sigpipe_guard no_sigpipe{os::no_socket};  // The factory may send a handshake.
            return factory();
        } catch (const error& failure) {
            throw with_effect(failure, effect::none);
        } catch (const std::exception& failure) {
            throw error(errc::connect_failed, "the context factory: " + printable(failure.what(), 500));
        }
    };
    auto context = adopt(connect, "the context factory");
    basic::connection_options options;
    const auto own_timeout = os::receive_timeout(context->fd);
    if (own_timeout > milliseconds::zero()) options.command_timeout = own_timeout;
    else ::redisSetTimeout(context.get(), os::to_timeval(options.command_timeout));
    handshake(*context, options, why == purpose::addition);
    return {std::move(context), options.command_timeout};
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
