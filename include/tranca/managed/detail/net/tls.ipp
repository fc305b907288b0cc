#include <tranca/managed/detail/net/stream.hpp>

#if defined(TRANCA_WITH_TLS) && TRANCA_WITH_TLS

#include <array>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include <tranca/detail/protocol/openssl.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// Loading the system's CA certificates takes about 60 ms, so connections that use the same files share one context.
class context_cache {
public:
    openssl::session_ptr new_session(const endpoint& where) {
        const std::lock_guard lock{mutex_};
        auto& shared = contexts_[{openssl::files_of(where.tls), where.tls.verify}];
        return shared.new_session(where.tls, where.host, where.printable());
    }

private:
    std::mutex mutex_;
    std::map<std::pair<std::vector<std::string>, bool>, openssl::reloading_context> contexts_;
};

openssl::session_ptr session_for(const endpoint& where) {
    static const auto* const cache = new per_process<context_cache>;  // Leaked, as threads may use it during exit.
    openssl::initialize(where.printable());
    return cache->get().new_session(where);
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
            const auto reason = has_failed ? openssl::handshake_error(*session_) : std::string{};
            bool is_in_time = true;
            try {
                queue_pending();  // After a failure, this is the TLS alert that tells the server why.
                flush_all(deadline);
                if (!is_done && !has_failed) is_in_time = clock::now() < deadline && receive_more(buffer, deadline);
            } catch (const error& failure) {
                if (!has_failed) openssl::fail(where.printable(), failure.text(), errc::connect_failed);
            }
            if (!is_in_time)
                openssl::fail(where.printable(), "no reply in time (if the port has no TLS, use redis://)",
                              errc::connect_failed);
            if (has_failed) openssl::fail(where.printable(), reason);
        }
    }

    void queue(std::string_view bytes) override {
        ::ERR_clear_error();
        if (::SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size())) <= 0)
            throw error(errc::connection_lost, openssl::take_error());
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
            if (wanted != SSL_ERROR_WANT_READ) throw error(errc::connection_lost, openssl::take_error());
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

    openssl::session_ptr session_;
    std::string decrypted_;
};

}  // namespace

std::unique_ptr<stream> open_tls_stream(const endpoint& where, clock::time_point deadline) {
    return std::make_unique<tls_stream>(where, deadline);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail

#else

auto tranca::managed::detail::open_tls_stream(const endpoint& where, clock::time_point) -> std::unique_ptr<stream> {
    throw error(errc::tls_failed, "starting TLS with " + where.printable() +
                                      ": this build of tranca has no TLS; install OpenSSL and run CMake with "
                                      "-DTRANCA_WITH_TLS=ON, or see docs/managed/installation.md#tls for the flags");
}

#endif
