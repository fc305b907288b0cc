// The TLS factory of docs/core.md.
#pragma once

#include <memory>
#include <stdexcept>
#include <string>

#include <hiredis/hiredis.h>
#include <hiredis/hiredis_ssl.h>
#include <openssl/ssl.h>

#include <tranca/tranca.hpp>

// Returns a context factory. `ca_file` may be empty to trust the system's certificate authorities.
inline auto tls_factory(const std::string& host, int port, const std::string& password, const std::string& ca_file) {
    const std::shared_ptr<SSL_CTX> tls{SSL_CTX_new(TLS_client_method()), SSL_CTX_free};
    if (!tls) throw std::runtime_error{"cannot initialize TLS"};
    const int loaded = ca_file.empty() ? SSL_CTX_set_default_verify_paths(tls.get())
                                       : SSL_CTX_load_verify_locations(tls.get(), ca_file.c_str(), nullptr);
    if (loaded != 1) throw std::runtime_error{"cannot load the certificate authorities"};
    SSL_CTX_set_verify(tls.get(), SSL_VERIFY_PEER, nullptr);

    return [=]() -> redisContext* {
        std::unique_ptr<redisContext, decltype(&redisFree)> context{redisConnectWithTimeout(host.c_str(), port, {2, 0}),
                                                                    redisFree};
        if (!context || context->err != 0) return context.release();
        redisSetTimeout(context.get(), {2, 0});

        std::unique_ptr<SSL, decltype(&SSL_free)> session{SSL_new(tls.get()), SSL_free};
        if (!session) throw std::runtime_error{"cannot create a TLS session"};
        // Without this check, a certificate for any other host would be accepted.
        if (SSL_set1_host(session.get(), host.c_str()) != 1) throw std::runtime_error{"invalid host name"};
        SSL_set_tlsext_host_name(session.get(), host.c_str());
        if (redisInitiateSSL(context.get(), session.get()) != REDIS_OK) return context.release();
        static_cast<void>(session.release());  // The context owns it now.

        const tranca::reply login{
            static_cast<redisReply*>(redisCommand(context.get(), "AUTH %b", password.data(), password.size()))};
        if (login.is_error()) throw tranca::error{tranca::errc::authentication, "the server has rejected the password"};
        return context.release();
    };
}
