#pragma once

// A connected socket with deadlines, with or without TLS.
//
// Interrupted system calls continue with the remaining time. Writing to a closed peer is an error, not a SIGPIPE.

#include <tranca/detail/protocol/failure.hpp>
#include <tranca/detail/util/threads.hpp>
#include <tranca/endpoint.hpp>

namespace tranca::inline v2::detail {

class stream {
public:
    /// Looks the host up and tries its addresses, until the deadline. Throws errc::connect_failed, errc::no_resources.
    stream(const endpoint& where, clock::time_point deadline);
    stream(const stream&) = delete;
    virtual ~stream();

    /// Adds bytes to what flush() sends. No I/O.
    virtual void queue(std::string_view bytes) { unsent_.append(bytes); }

    /// Sends what the socket takes without waiting. True: nothing is left. Throws errc::connection_lost.
    [[nodiscard]] bool flush();
    [[nodiscard]] bool has_unsent() const noexcept { return !unsent_.empty(); }

    /// Sends all. Throws errc::timeout or errc::connection_lost.
    void flush_all(clock::time_point deadline);

    /// Returns at least one byte, valid until the next call, or none if the time is over. Throws errc::connection_lost.
    [[nodiscard]] virtual std::string_view receive(std::span<char> buffer, clock::time_point deadline);

    /// True if the peer has closed, the socket has failed, or bytes have arrived. Does not wait.
    [[nodiscard]] bool readable_or_closed() const noexcept;

    [[nodiscard]] int descriptor() const noexcept { return descriptor_; }

    /// True in a child of the process that made the socket.
    [[nodiscard]] bool inherited() const noexcept { return made_in_.is_inherited(); }

private:
    int descriptor_;
    std::string unsent_;
    std::size_t sent_ = 0;  // how many bytes of unsent_ the socket has taken
    process_mark made_in_;
};

/// Returns the IP addresses of a server; at least one. Throws errc::connect_failed.
[[nodiscard]] std::vector<endpoint::address> resolve(const endpoint& where, clock::time_point deadline);

/// Returns the first of these IP addresses that accepts a TCP connection. Throws errc::connect_failed.
[[nodiscard]] endpoint::address first_reachable(const endpoint& where, const std::vector<endpoint::address>& addresses,
                                                clock::time_point deadline);

/// TLS 1.2 or newer. Checks the certificate and the name of the server unless tls_options::verify is off. Throws as
/// stream(), and errc::tls_failed, also if the library was built without OpenSSL.
[[nodiscard]] std::unique_ptr<stream> open_tls_stream(const endpoint& where, clock::time_point deadline);

}  // namespace tranca::inline v2::detail
