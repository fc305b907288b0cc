// socket: the few socket calls that tests need, none of which raises SIGPIPE.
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

// Where something listens: a TCP port or a Unix socket.
struct address {
    transport kind{transport::tcp};
    std::string host{"127.0.0.1"};
    std::uint16_t port{0};
    std::string path;

    [[nodiscard]] static address tcp(std::uint16_t port, std::string host = "127.0.0.1") {
        return {.kind = transport::tcp, .host = std::move(host), .port = port, .path = {}};
    }

    [[nodiscard]] static address unix_socket(std::string path) {
        return {.kind = transport::unix_socket, .host = {}, .port = 0, .path = std::move(path)};
    }

    [[nodiscard]] std::string url() const {
        return kind == transport::tcp ? "redis://" + host + ":" + std::to_string(port) : "unix://" + path;
    }

    // For people: "127.0.0.1:6379" or the path.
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

// A TCP port nobody listens on, below the range the kernel gives to outgoing connections; the port + 10000 is free too.
[[nodiscard]] std::uint16_t free_port();

[[nodiscard]] unique_fd listen_on(const address& where, int backlog = 511);
unique_fd connect_to(const address& where);
[[nodiscard]] unique_fd accept_from(const unique_fd& listener);  // empty when nobody waits
[[nodiscard]] std::string peer_host(const unique_fd& fd);        // "127.0.0.1"; empty unless it is one of IPv4
void send_all(const unique_fd& fd, std::string_view bytes);      // throws std::system_error
void set_nonblocking(const unique_fd& fd);

// Both act on the connection itself, so that a copy of the descriptor in a forked child keeps nothing alive.
void close_orderly(unique_fd& fd);   // FIN
void close_by_reset(unique_fd& fd);  // RST, what was not sent is lost; Unix sockets know no RST and are closed

// An address where connect() neither succeeds nor fails.
//
//     const full_listener nobody;
//     EXPECT_THROW(connection{endpoint::parse(nobody.url() + "?connect_timeout=100ms")}, error);
//
// A listener whose queue is full and who never accepts: the kernel drops what else wants to connect.
class full_listener {
public:
    [[nodiscard]] std::string url() const { return where_.url(); }
    [[nodiscard]] address where() const { return where_; }

private:
    address where_{address::tcp(free_port())};
    unique_fd listener_{listen_on(where_, 0)};
    unique_fd queued_{connect_to(where_)};  // a queue of length 0 holds one; the next SYN is dropped
};

}  // namespace tranca::testing
