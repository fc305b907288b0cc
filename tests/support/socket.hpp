// Thin wrappers around the socket calls that tests need. None of them raises SIGPIPE.
//
//     const unique_fd listener = listen_on(address::tcp(free_port()));
//     const unique_fd link = connect_to(server.tcp());
//     send_all(link, "PING\r\n");
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace tranca::testing {

enum class transport { tcp, unix_socket };

// The address of a TCP or Unix socket listener.
struct address {
    transport kind{transport::tcp};
    std::string host{"127.0.0.1"};
    std::uint16_t port{0};
    std::string path;

    [[nodiscard]] static address tcp(std::uint16_t port, std::string host = "127.0.0.1") {
        return {transport::tcp, std::move(host), port, {}};
    }

    [[nodiscard]] static address unix_socket(std::string path) {
        return {transport::unix_socket, {}, 0, std::move(path)};
    }

    [[nodiscard]] std::string url() const {
        return kind == transport::tcp ? "redis://" + host + ":" + std::to_string(port) : "unix://" + path;
    }

    // Returns "host:port" or the socket path.
    [[nodiscard]] std::string text() const { return kind == transport::tcp ? host + ":" + std::to_string(port) : path; }
};

class unique_fd {
public:
    unique_fd() = default;
    explicit unique_fd(int fd) : fd_{fd} {}
    unique_fd(unique_fd&& other) noexcept : fd_{std::exchange(other.fd_, -1)} {}
    unique_fd& operator=(unique_fd&& other) noexcept {
        std::swap(fd_, other.fd_);
        return *this;
    }
    ~unique_fd();

    [[nodiscard]] int get() const { return fd_; }
    [[nodiscard]] explicit operator bool() const { return fd_ >= 0; }
    void reset() { *this = unique_fd{}; }

private:
    int fd_{-1};
};

// Returns an unused TCP port below the ephemeral range. The matching Cluster bus port (port + 10,000) is also free.
[[nodiscard]] std::uint16_t free_port();

[[nodiscard]] unique_fd listen_on(const address& where, int backlog = 511);
unique_fd connect_to(const address& where);
[[nodiscard]] unique_fd accept_from(const unique_fd& listener);  // Empty if no connection is pending.
[[nodiscard]] std::string peer_host(const unique_fd& fd);        // Empty unless the peer has an IPv4 address.
void send_all(const unique_fd& fd, std::string_view bytes);      // Throws std::system_error on failure.
void set_nonblocking(const unique_fd& fd);

// These end the connection even if a forked child still has a copy of the descriptor.
void close_gracefully(unique_fd& fd);  // Sends FIN.
void close_with_reset(unique_fd& fd);  // Sends RST and discards unsent data. A Unix socket is simply closed.

// A listener on which connect() hangs.
//
//     const full_listener nobody;
//     EXPECT_THROW(connection{nobody.url() + "?connect_timeout=100ms"}.connect(), error);
//
// The listener never accepts and its backlog is full, so the kernel drops further connection attempts.
class full_listener {
public:
    [[nodiscard]] std::string url() const { return where_.url(); }
    [[nodiscard]] address where() const { return where_; }

private:
    address where_{address::tcp(free_port())};
    unique_fd listener_{listen_on(where_, 0)};
    unique_fd queued_{connect_to(where_)};  // A backlog of 0 still has room for one connection.
};

}  // namespace tranca::testing
