#pragma once

// Creates and checks the redisContext of a basic::connection.

#include <string>

#include <tranca/basic/options.hpp>
#include <tranca/detail/basic/round_trip.hpp>
#include <tranca/detail/basic/tcp_connect.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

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

/// Throws unless a request can be sent through the context. `description` names it in the message.
inline void require_usable(const redisContext* context, const std::string& description = "redisContext") {
    if (context == nullptr) throw error(errc::connect_failed, description + ": no context was created");
    if (context->err != 0) throw error(errc::connect_failed, description + ": " + context->errstr);
    if ((context->flags & REDIS_BLOCK) == 0) throw error(errc::invalid_argument, "the redisContext must be blocking");
    if (context->obuf[0] != '\0') throw error(errc::invalid_argument, "the redisContext has unsent commands");
}

/// Gives a context our default timeout until the end of the scope, unless it has one of its own. Polling with a
/// deadline is not enough, because a write or a TLS read can still block.
class scoped_timeout {
public:
    explicit scoped_timeout(redisContext& context) : context_(context), own_(os::receive_timeout(context.fd)) {
        if (!has_own()) ::redisSetTimeout(&context_, os::to_timeval(value()));
    }
    ~scoped_timeout() {
        if (!has_own()) ::redisSetTimeout(&context_, timeval{});
    }
    scoped_timeout(const scoped_timeout&) = delete;
    scoped_timeout& operator=(const scoped_timeout&) = delete;

    [[nodiscard]] milliseconds value() const noexcept { return has_own() ? own_ : basic::default_timeout; }

private:
    [[nodiscard]] bool has_own() const noexcept { return own_ > milliseconds::zero(); }

    redisContext& context_;
    milliseconds own_;
};

inline void authenticate(redisContext& context, const basic::connection_options& options) {
    const auto auth =
        options.user.empty() ? command{"AUTH", options.password} : command{"AUTH", options.user, options.password};
    const auto result = round_trip(context, {auth}, options.command_timeout).front();
    if (!result.is_error()) return;
    // Only the first word is reported, because a server that does not know AUTH quotes its arguments.
    const auto message = result.text();
    throw error(classify_error_reply(message), "AUTH failed with " + printable(message.substr(0, message.find(' '))));
}

inline void select_database(redisContext& context, const basic::connection_options& options) {
    const auto result =
        round_trip(context, {{"SELECT", std::to_string(options.database)}}, options.command_timeout).front();
    if (result.is_error()) throw to_error(result);
}

[[nodiscard]] inline context_ptr connect_unix(const std::string& path, milliseconds timeout) {
    context_ptr context{::redisConnectUnixWithTimeout(path.c_str(), os::to_timeval(timeout))};
    require_usable(context.get(), printable(path));
    return context;
}

/// Connects, authenticates and selects the database.
[[nodiscard]] inline context_ptr open_context(const basic::connection_options& options) try {
    auto context = options.unix_socket.empty() ? connect_tcp(options.host, options.port, options.connect_timeout)
                                               : connect_unix(options.unix_socket, options.connect_timeout);
    check(*context, ::redisSetTimeout(context.get(), os::to_timeval(options.command_timeout)));
    if (!options.password.empty()) authenticate(*context, options);
    if (options.database != 0) select_database(*context, options);
    return context;
} catch (const error& failure) {
    throw error(failure.reason(), failure.text(), effect::none);  // The caller's command has not been sent.
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
