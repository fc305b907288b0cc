#include <tranca/managed/detail/net/stream.hpp>

#if defined(TRANCA_WITH_TLS) && TRANCA_WITH_TLS

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <cstdlib>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

using ssl_context = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;
using ssl_session = std::unique_ptr<SSL, decltype(&::SSL_free)>;

[[noreturn]] void throw_tls_error(const endpoint& where, std::string_view reason, errc code = errc::tls_failed) {
    throw error(code, fmt::format("starting TLS with {}: {}", where.printable(), reason));
}

std::string openssl_reason() {
    const auto code = ::ERR_get_error();
    ::ERR_clear_error();
    const char* const reason = code == 0 ? nullptr : ::ERR_reason_error_string(code);
    return reason == nullptr ? "unknown reason" : reason;
}

const char* or_null(const std::string& text) { return text.empty() ? nullptr : text.c_str(); }

void load_trusted_cas(SSL_CTX* context, const endpoint& where) {
    const auto& tls = where.tls;
    ::SSL_CTX_set_verify(context, tls.verify ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
    if (!tls.verify) return;
    const bool uses_system_cas = tls.ca_file.empty() && tls.ca_directory.empty();
    const int loaded = uses_system_cas
                           ? ::SSL_CTX_set_default_verify_paths(context)
                           : ::SSL_CTX_load_verify_locations(context, or_null(tls.ca_file), or_null(tls.ca_directory));
    if (loaded != 1)
        throw_tls_error(where, "the CA certificates (ca_file, ca_directory) cannot be read: " + openssl_reason());
}

void load_client_certificate(SSL_CTX* context, const endpoint& where) {
    const auto& tls = where.tls;
    if (tls.certificate.empty()) return;
    if (::SSL_CTX_use_certificate_chain_file(context, tls.certificate.c_str()) != 1)
        throw_tls_error(where, "the certificate cannot be read: " + openssl_reason());
    if (::SSL_CTX_use_PrivateKey_file(context, tls.private_key.c_str(), SSL_FILETYPE_PEM) != 1)
        throw_tls_error(where, "the private_key cannot be read or does not match the certificate: " + openssl_reason());
}

// Sets the name for SNI and certificate verification. A failure is fatal, because OpenSSL would then accept any name.
void expect_name(SSL* session, const endpoint& where) {
    const auto& name = where.tls.server_name.empty() ? where.host : where.tls.server_name;
    auto* const params = ::SSL_get0_param(session);
    const bool is_expected = os::is_ip_address(name)
                                 ? ::X509_VERIFY_PARAM_set1_ip_asc(params, name.c_str()) == 1
                                 : ::SSL_set_tlsext_host_name(session, name.c_str()) == 1 &&
                                       ::X509_VERIFY_PARAM_set1_host(params, name.data(), name.size()) == 1;
    if (!is_expected) throw_tls_error(where, "the name of the server cannot be checked: " + openssl_reason());
}

ssl_context make_context(const endpoint& where) {
    // A static guard releases after main() has returned, so OpenSSL must not free its state at exit.
    ::OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr);
    ssl_context context{::SSL_CTX_new(::TLS_client_method()), &::SSL_CTX_free};
    if (!context) throw_tls_error(where, openssl_reason());
    if (::SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) != 1) throw_tls_error(where, openssl_reason());
    load_trusted_cas(context.get(), where);
    load_client_certificate(context.get(), where);
    return context;
}

// Returns a string that changes when any of the files is modified or replaced.
std::string version_of(const std::vector<std::string>& paths) {
    std::string version;
    for (const auto& path : paths)
        version += os::file_version(path) + ';';
    return version;
}

std::vector<std::string> files_of(const tls_options& tls) {
    const char* const chosen_file = std::getenv(::X509_get_default_cert_file_env());
    const auto system_file = chosen_file != nullptr ? chosen_file : ::X509_get_default_cert_file();
    return {tls.ca_file, tls.ca_directory, tls.certificate, tls.private_key, system_file};
}

// Loading the system's CA certificates takes about 60 ms, so connections that use the same files share one context.
class context_cache {
public:
    ssl_session new_session(const endpoint& where) {
        const auto files = files_of(where.tls);
        const auto version = version_of(files);
        const std::lock_guard lock{mutex_};
        auto& cached = contexts_[{files, where.tls.verify}];
        try {
            if (cached.version != version) cached = {make_context(where), version};
        } catch (const error&) {
            if (!cached.context) throw;  // Otherwise keep the old context, as a rotation may be half complete.
        }
        return {::SSL_new(cached.context.get()), &::SSL_free};
    }

private:
    struct entry {
        ssl_context context{nullptr, &::SSL_CTX_free};
        std::string version{};
    };

    std::mutex mutex_;
    std::map<std::pair<std::vector<std::string>, bool>, entry> contexts_;
};

std::string_view hint_for_certificate(long result) {
    if (result == X509_V_ERR_HOSTNAME_MISMATCH || result == X509_V_ERR_IP_ADDRESS_MISMATCH)
        return "; server_name= in the URL sets the name to expect";
    const bool is_date_error = result == X509_V_ERR_CERT_HAS_EXPIRED || result == X509_V_ERR_CERT_NOT_YET_VALID;
    return is_date_error ? "" : "; ca_file= in the URL sets the CA to trust";
}

ssl_session session_for(const endpoint& where) {
    static const auto* const cache = new per_process<context_cache>;  // Leaked, as threads may use it during exit.
    auto session = cache->get().new_session(where);
    if (!session) throw_tls_error(where, openssl_reason());
    expect_name(session.get(), where);
    return session;
}

// OpenSSL only uses memory BIOs, and the base class performs the socket I/O.
class tls_stream final : public stream {
public:
    tls_stream(const endpoint& where, clock::time_point deadline)
        : stream(where, deadline), session_(session_for(where)) {
        ::SSL_set_bio(session_.get(), ::BIO_new(::BIO_s_mem()), ::BIO_new(::BIO_s_mem()));
        std::array<char, 4096> buffer;
        for (bool is_done = false; !is_done;) {
            ::ERR_clear_error();
            const int outcome = ::SSL_connect(session_.get());
            is_done = outcome == 1;
            const bool has_failed = !is_done && ::SSL_get_error(session_.get(), outcome) != SSL_ERROR_WANT_READ;
            const auto reason = has_failed ? openssl_reason() : std::string{};
            bool is_in_time = true;
            try {
                queue_pending();  // After a failure, this is the TLS alert that tells the server why.
                flush_all(deadline);
                if (!is_done && !has_failed) is_in_time = clock::now() < deadline && receive_more(buffer, deadline);
            } catch (const error& failure) {
                if (!has_failed) throw_tls_error(where, failure.text(), errc::connect_failed);
            }
            if (!is_in_time)
                throw_tls_error(where, "no reply in time (if the port has no TLS, use redis://)", errc::connect_failed);
            if (!has_failed) continue;
            const auto result = ::SSL_get_verify_result(session_.get());
            if (result == X509_V_OK) throw_tls_error(where, reason);
            throw_tls_error(where, fmt::format("the server's certificate: {}{}",
                                               ::X509_verify_cert_error_string(result), hint_for_certificate(result)));
        }
    }

    void queue(std::string_view bytes) override {
        ::ERR_clear_error();
        if (::SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size())) <= 0)
            throw error(errc::connection_lost, openssl_reason());
        queue_pending();
    }

    // Decrypts all available input, because poll() would not report bytes that stay buffered in OpenSSL.
    std::string_view receive(std::span<char> buffer, clock::time_point deadline) override {
        decrypted_.clear();
        for (bool timed_out = false;;) {  // A server could send empty records forever.
            ::ERR_clear_error();
            int count = 0;
            while ((count = ::SSL_read(session_.get(), buffer.data(), static_cast<int>(buffer.size()))) > 0)
                decrypted_.append(buffer.data(), static_cast<std::size_t>(count));
            if (!decrypted_.empty()) return decrypted_;
            const int wanted = ::SSL_get_error(session_.get(), count);
            if (wanted == SSL_ERROR_ZERO_RETURN) throw error(errc::connection_lost, "the server closed the connection");
            if (wanted != SSL_ERROR_WANT_READ) throw error(errc::connection_lost, openssl_reason());
            queue_pending();  // TLS may have to write in order to read.
            static_cast<void>(flush());
            if (std::exchange(timed_out, clock::now() >= deadline) || !receive_more(buffer, deadline)) return {};
        }
    }

private:
    void queue_pending() {
        auto* const pending = ::SSL_get_wbio(session_.get());
        char* start = nullptr;
        const auto size = ::BIO_get_mem_data(pending, &start);
        if (size > 0) stream::queue({start, static_cast<std::size_t>(size)});
        static_cast<void>(BIO_reset(pending));
    }

    bool receive_more(std::span<char> buffer, clock::time_point deadline) {
        const auto bytes = stream::receive(buffer, deadline);
        return !bytes.empty() &&
               ::BIO_write(::SSL_get_rbio(session_.get()), bytes.data(), static_cast<int>(bytes.size())) > 0;
    }

    ssl_session session_;
    std::string decrypted_;
};

}  // namespace

std::unique_ptr<stream> open_tls_stream(const endpoint& where, clock::time_point deadline) {
    return std::make_unique<tls_stream>(where, deadline);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail

#else

auto tranca::managed::detail::open_tls_stream(const endpoint& where, clock::time_point) -> std::unique_ptr<stream> {
    throw error(errc::tls_failed, "starting TLS with " + where.printable() + ": this build of tranca has no TLS");
}

#endif
