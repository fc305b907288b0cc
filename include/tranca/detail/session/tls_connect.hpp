#pragma once

// Starts TLS on a connected context.
//
// This does the work of redisInitiateSSLWithContext(), which does not check the server's name, fails if a signal
// arrives, and has no deadline.

#include <functional>
#include <memory>
#include <string>

#include <tranca/detail/session/round_trip.hpp>
#include <tranca/options.hpp>

#if defined(TRANCA_WITH_TLS) && TRANCA_WITH_TLS && HIREDIS_MAJOR >= 1
#if __has_include(<hiredis_ssl.h>)
#include <hiredis_ssl.h>
#define TRANCA_HAS_HIREDIS_SSL
#elif __has_include(<hiredis/hiredis_ssl.h>)
#include <hiredis/hiredis_ssl.h>
#define TRANCA_HAS_HIREDIS_SSL
#endif
#include <tranca/detail/protocol/openssl.hpp>
#endif

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

/// Starts TLS on a context, calls `log_in`, which must make a round trip, and throws if either fails. Calls must not
/// overlap.
using tls_connector = std::function<void(redisContext&, const std::function<void()>& log_in)>;

#ifdef TRANCA_HAS_HIREDIS_SSL

inline constexpr const char* tls_remedy = "use rediss://";

/// Clears this thread's OpenSSL error queue, so that hiredis does not blame an earlier error on the next request.
inline void clear_tls_errors() noexcept { ::ERR_clear_error(); }

/// Throws errc::tls_failed, which is permanent, if one side has rejected the other. Does not throw if the connection
/// has merely broken, because a retry may then succeed.
inline void throw_if_rejected(const SSL& session, const std::string& server) {
    if (ERR_GET_LIB(::ERR_peek_last_error()) == ERR_LIB_SSL) openssl::fail(server, openssl::handshake_error(session));
}

/// Returns whether the handshake has succeeded. This process may have been paused past the deadline, so SSL_connect()
/// is called once more before a timeout is reported.
[[nodiscard]] inline bool finish_handshake(SSL& session, os::socket_handle socket, clock::time_point deadline,
                                           const std::string& server) {
    for (;;) {
        const bool is_overdue = clock::now() >= deadline;
        const int state = ::SSL_get_error(&session, ::SSL_connect(&session));
        if (state != SSL_ERROR_WANT_READ && state != SSL_ERROR_WANT_WRITE) return state == SSL_ERROR_NONE;
        if (is_overdue)
            openssl::fail(server, "no reply in time (if the port has no TLS, use redis://)", errc::connect_failed);
        os::wait_until_ready(socket, state == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, poll_timeout_until(deadline));
    }
}

/// Performs the handshake, and returns the TLS session, which then belongs to the context. The context stays
/// non-blocking, because in blocking mode OpenSSL would ignore the deadline of a request, and a signal would fail a
/// write.
inline SSL& start_tls(redisContext& context, openssl::session_ptr owned, milliseconds timeout,
                      const std::string& server) {
    SSL& session = *owned;
    const auto deadline = deadline_after(timeout);
    os::set_blocking(context.fd, false);
    context.flags &= ~REDIS_BLOCK;

    const int status = ::redisInitiateSSL(&context, &session);
    if (status == REDIS_OK) {
        static_cast<void>(owned.release());
        const bool is_established = finish_handshake(session, context.fd, deadline, server);
        if (is_established) return session;
    }
    throw_if_rejected(session, server);
    openssl::fail(server, "the connection was closed", errc::connect_failed);
}

[[nodiscard]] inline tls_connector make_tls_connector(const connection_options& options, const std::string& server) {
    const auto settings = std::make_shared<openssl::reloading_context>();
    return [=](redisContext& context, const std::function<void()>& log_in) {
        const os::sigpipe_guard no_sigpipe{context.fd};
        openssl::initialize(server);
        auto new_session = settings->new_session(*options.tls, options.host, server);
#ifdef SSL_OP_IGNORE_UNEXPECTED_EOF  // Otherwise, OpenSSL 3 reports a closed connection as a failure of TLS.
        ::SSL_set_options(new_session.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
#endif
        SSL& session = start_tls(context, std::move(new_session), options.connect_timeout, server);
        try {
            log_in();
        } catch (const error&) {
            // With TLS 1.3, a server rejects a client only after the handshake. If the login has failed while writing,
            // the server's alert is still unread, so peek at the input to make OpenSSL report the alert.
            char byte = 0;
            ::SSL_peek(&session, &byte, 1);
            throw_if_rejected(session, server);
            throw;
        }
    };
}

#else

inline constexpr const char* tls_remedy = "build tranca with TLS as in docs/installation.md, and then use rediss://";

inline void clear_tls_errors() noexcept {}

[[nodiscard]] inline tls_connector make_tls_connector(const connection_options&, const std::string& server) {
    throw error(errc::tls_failed,
                server +
                    ": this build has no TLS, which needs OpenSSL's headers (install libssl-dev) and hiredis 1.x "
                    "with hiredis_ssl (-DHIREDIS_ROOT=<prefix>); run CMake with -DTRANCA_WITH_TLS=ON to see "
                    "which is missing, or see docs/installation.md#tls");
}

#endif

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
