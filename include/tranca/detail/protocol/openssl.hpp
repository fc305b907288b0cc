#pragma once

// Turns tls_options into the objects of OpenSSL. Each function takes the name of the server for its errors.

#if !__has_include(<openssl/ssl.h>)
#error "TRANCA_WITH_TLS needs the headers of OpenSSL (Debian, Ubuntu: libssl-dev)"
#endif

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <tranca/detail/system/file_version.hpp>
#include <tranca/error.hpp>
#include <tranca/tls_options.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::openssl {

using context_ptr = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;
using session_ptr = std::unique_ptr<SSL, decltype(&::SSL_free)>;

[[noreturn]] inline void fail(const std::string& server, const std::string& reason, errc code = errc::tls_failed) {
    throw error(code, "starting TLS with " + server + ": " + reason);
}

/// Initializes OpenSSL, and must precede any other use of it for a new connection. A static guard releases its lock
/// after main() has returned, so OpenSSL is told not to shut down at exit. That option has no effect if the application
/// has initialized OpenSSL first.
inline void initialize(const std::string& server) {
    const bool is_running = ::OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1;
    if (!is_running) fail(server, "OpenSSL has shut down");
    ::ERR_clear_error();
}

/// Describes this thread's oldest error, and clears all of them.
[[nodiscard]] inline std::string take_error() {
    const auto code = ::ERR_peek_error();
    ::ERR_clear_error();
    if (ERR_GET_LIB(code) == ERR_LIB_SYS) return std::generic_category().message(ERR_GET_REASON(code));
    const char* const reason = ::ERR_reason_error_string(code);
    return reason == nullptr ? "unknown reason" : reason;
}

/// Loads the trusted CAs and the client certificate. Loading the system's CAs takes about 60 ms.
[[nodiscard]] inline context_ptr make_context(const tls_options& tls, const std::string& server) {
    const auto require = [&](bool has_succeeded, const std::string& step) {
        if (!has_succeeded) fail(server, step + ": " + take_error());
    };
    const auto or_null = [](const std::string& path) { return path.empty() ? nullptr : path.c_str(); };
    context_ptr context{::SSL_CTX_new(::TLS_client_method()), &::SSL_CTX_free};
    auto* const settings = context.get();
    require(context && ::SSL_CTX_set_min_proto_version(settings, TLS1_2_VERSION) == 1, "initializing OpenSSL");

    ::SSL_CTX_set_verify(settings, tls.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
    if (tls.verify) {
        const int loaded =
            tls.ca_file.empty() && tls.ca_directory.empty()
                ? ::SSL_CTX_set_default_verify_paths(settings)
                : ::SSL_CTX_load_verify_locations(settings, or_null(tls.ca_file), or_null(tls.ca_directory));
        require(loaded == 1, "the CA certificates (ca_file, ca_directory) cannot be read");
    }
    if (tls.certificate.empty()) return context;
    ::SSL_CTX_set_default_passwd_cb(settings, [](char*, int, int, void*) { return -1; });  // Never prompt on stdin.
    require(::SSL_CTX_use_certificate_chain_file(settings, tls.certificate.c_str()) == 1,
            "the certificate cannot be read");
    require(::SSL_CTX_use_PrivateKey_file(settings, tls.private_key.c_str(), SSL_FILETYPE_PEM) == 1,
            "the private_key cannot be read, is encrypted or does not match the certificate");
    return context;
}

/// Returns a session that accepts only a certificate for `name`, which is a host name or an IP address.
[[nodiscard]] inline session_ptr make_session(SSL_CTX& context, std::string name, const std::string& server) {
    session_ptr session{::SSL_new(&context), &::SSL_free};
    if (!session) fail(server, take_error());
    auto* const checks = ::SSL_get0_param(session.get());
    // Older versions of OpenSSL would take a name such as 10.0.0.1.example.com for an address.
    const bool is_numeric =
        name.find(':') != std::string::npos || name.find_first_not_of("0123456789.") == std::string::npos;
    const bool is_address = is_numeric && ::X509_VERIFY_PARAM_set1_ip_asc(checks, name.c_str()) == 1;
    if (is_address) return session;
    const bool is_set =
        ::SSL_ctrl(session.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data()) == 1 &&
        ::X509_VERIFY_PARAM_set1_host(checks, name.data(), name.size()) == 1;
    if (!is_set) fail(server, "the name of the server cannot be checked: " + take_error());
    return session;
}

/// Returns the paths that make_context() may read.
[[nodiscard]] inline std::vector<std::string> files_of(const tls_options& tls) {
    const char* const chosen_file = std::getenv(::X509_get_default_cert_file_env());
    const auto* const system_file = chosen_file != nullptr ? chosen_file : ::X509_get_default_cert_file();
    const bool trusts_the_system = tls.ca_file.empty() && tls.ca_directory.empty();
    return {trusts_the_system ? system_file : tls.ca_file, tls.ca_directory, tls.certificate, tls.private_key};
}

/// An SSL_CTX that is reloaded when its files have changed. If reloading fails, the previous SSL_CTX stays in use,
/// because a certificate rotation may be half complete, or the process may have changed its working directory. Calls
/// must not overlap.
class reloading_context {
public:
    [[nodiscard]] session_ptr new_session(const tls_options& tls, const std::string& host, const std::string& server) {
        std::vector<std::string> versions;
        for (const auto& path : files_of(tls))
            versions.push_back(os::file_version(path));
        try {
            if (needs_loading(versions)) {
                context_ = make_context(tls, server);
                versions_ = std::move(versions);
            }
        } catch (const error&) {
            if (!context_) throw;
        }
        return make_session(*context_, tls.server_name.empty() ? host : tls.server_name, server);
    }

private:
    // Returns whether a file has changed and none has vanished. Without ca_directory or the system's CA file, loading
    // would still succeed, but the new context would trust no server.
    [[nodiscard]] bool needs_loading(const std::vector<std::string>& versions) const {
        for (std::size_t i = 0; i < versions_.size(); ++i)
            if (versions[i].empty() && !versions_[i].empty()) return false;
        return versions != versions_;
    }

    context_ptr context_{nullptr, &::SSL_CTX_free};
    std::vector<std::string> versions_;  // The version of each path in files_of() when the context was loaded.
};

/// Explains why a handshake has failed, and clears this thread's errors.
[[nodiscard]] inline std::string handshake_error(const SSL& session) {
    auto reason = take_error();
    const long result = ::SSL_get_verify_result(&session);
    if (result == X509_V_OK || ::SSL_get_verify_mode(&session) == SSL_VERIFY_NONE) return reason;
    reason = std::string{"the server's certificate: "} + ::X509_verify_cert_error_string(result);
    if (result == X509_V_ERR_CERT_HAS_EXPIRED || result == X509_V_ERR_CERT_NOT_YET_VALID) return reason;
    if (result == X509_V_ERR_HOSTNAME_MISMATCH || result == X509_V_ERR_IP_ADDRESS_MISMATCH)
        return reason + "; server_name= in the URL sets the name to expect";
    return reason + "; ca_file= in the URL sets the CA to trust";
}

}  // namespace detail::openssl
}  // namespace TRANCA_ABI
}  // namespace tranca
