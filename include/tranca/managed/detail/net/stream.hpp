#pragma once

// A connected socket with deadlines, with or without TLS.
//
// Interrupted system calls continue with the remaining time. Writing to a closed peer is an error, not a SIGPIPE.

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/util/threads.hpp>
#include <tranca/managed/endpoint.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class stream {
public:
    /// Resolves the host and tries its addresses until the deadline. Throws errc::connect_failed or errc::no_resources.
    stream(const endpoint& where, clock::time_point deadline);
    stream(const stream&) = delete;
    virtual ~stream();

    /// Appends bytes to the output buffer.
    virtual void queue(std::string_view bytes) { unsent_.append(bytes); }

    /// Writes without blocking, and returns whether the output buffer is now empty. Throws errc::connection_lost.
    [[nodiscard]] bool flush();
    [[nodiscard]] bool has_unsent() const noexcept { return !unsent_.empty(); }

    /// Blocks until the output buffer is empty. Throws errc::timeout or errc::connection_lost.
    void flush_all(clock::time_point deadline);

    /// Returns the bytes received, which stay valid until the next call, or an empty view on timeout.
    /// Throws errc::connection_lost.
    [[nodiscard]] virtual std::string_view receive(std::span<char> buffer, clock::time_point deadline);

    /// Returns whether the peer has disconnected, the socket has failed, or input is available. Does not block.
    [[nodiscard]] bool readable_or_closed() const noexcept;

    [[nodiscard]] int descriptor() const noexcept { return descriptor_; }

    /// Returns whether this process is a forked child of the one that opened the socket.
    [[nodiscard]] bool inherited() const noexcept { return owner_process_.is_inherited(); }

private:
    int descriptor_;
    std::string unsent_;
    std::size_t sent_ = 0;  // How many bytes of unsent_ have already been written.
    process_mark owner_process_;
};

/// Returns one or more IP addresses of a server. Throws errc::connect_failed.
[[nodiscard]] std::vector<endpoint::address> resolve(const endpoint& where, clock::time_point deadline);

/// Returns the first of these IP addresses that accepts a TCP connection. Throws errc::connect_failed.
[[nodiscard]] endpoint::address first_reachable(const endpoint& where, const std::vector<endpoint::address>& addresses,
                                                clock::time_point deadline);

/// Connects with TLS 1.2 or newer, and verifies the server's certificate and name unless tls_options::verify is off.
/// @throws error like the constructor of stream, or with errc::tls_failed, which includes builds without OpenSSL.
[[nodiscard]] std::unique_ptr<stream> open_tls_stream(const endpoint& where, clock::time_point deadline);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
