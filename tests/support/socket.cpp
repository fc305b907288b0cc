#include "support/socket.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <random>
#include <stdexcept>
#include <system_error>

namespace tranca::testing {
namespace {

[[noreturn]] void throw_errno(const std::string& what) {
    throw std::system_error{errno, std::generic_category(), what};
}

struct socket_name {
    sockaddr_storage bytes{};
    socklen_t size{0};

    [[nodiscard]] const sockaddr* get() const { return static_cast<const sockaddr*>(static_cast<const void*>(&bytes)); }
};

socket_name unix_name(const std::string& path) {
    sockaddr_un name{};
    if (path.size() >= sizeof name.sun_path) throw std::invalid_argument{"Unix socket path is too long: " + path};
    name.sun_family = AF_UNIX;
    std::memcpy(name.sun_path, path.data(), path.size());
    socket_name result;
    std::memcpy(&result.bytes, &name, sizeof name);
    result.size = sizeof name;
    return result;
}

socket_name tcp_name(const std::string& host, std::uint16_t port) {
    socket_name result;
    sockaddr_in name{};
    sockaddr_in6 name6{};
    if (::inet_pton(AF_INET, host.c_str(), &name.sin_addr) == 1) {
        name.sin_family = AF_INET;
        name.sin_port = htons(port);
        std::memcpy(&result.bytes, &name, result.size = sizeof name);
    } else if (::inet_pton(AF_INET6, host.c_str(), &name6.sin6_addr) == 1) {
        name6.sin6_family = AF_INET6;
        name6.sin6_port = htons(port);
        std::memcpy(&result.bytes, &name6, result.size = sizeof name6);
    } else {
        throw std::invalid_argument{"not a numeric host: " + host};
    }
    return result;
}

socket_name name_of(const address& where) {
    return where.kind == transport::tcp ? tcp_name(where.host, where.port) : unix_name(where.path);
}

unique_fd new_socket(int family) {
    unique_fd fd{::socket(family, SOCK_STREAM, 0)};
    if (!fd) throw_errno("socket");
    ::fcntl(fd.get(), F_SETFD, FD_CLOEXEC);  // macOS has no SOCK_CLOEXEC.
    return fd;
}

void set_option(const unique_fd& fd, int level, int option, int value) {
    ::setsockopt(fd.get(), level, option, &value, sizeof value);
}

bool is_free(std::uint16_t port) {
    const auto name = tcp_name("127.0.0.1", port);
    const unique_fd fd = new_socket(AF_INET);
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    const bool is_bound = ::bind(fd.get(), name.get(), name.size) == 0 && ::listen(fd.get(), 1) == 0;
    ::shutdown(fd.get(), SHUT_RDWR);  // Otherwise a child just forked by another thread would keep it listening.
    return is_bound;
}

// The directory is world-writable because other users may run the tests on the same machine.
std::filesystem::path reservation_directory() {
    const auto directory = std::filesystem::temp_directory_path() / "tranca-test-ports";
    std::error_code ignored;
    if (std::filesystem::create_directory(directory, ignored))
        std::filesystem::permissions(directory, std::filesystem::perms::all, ignored);
    return directory;
}

bool is_alive(const std::filesystem::path& reservation) {
    pid_t owner = 0;
    std::ifstream{reservation} >> owner;
    return owner == 0 || ::kill(owner, 0) == 0 || errno == EPERM;  // An empty file is still being written.
}

// Reserves a port for the lifetime of this process by creating a PID file. Checking that the port is free is not
// enough for tests that run in parallel, because the clients and peers of a killed server keep connecting to its port.
// Returns false if a running process, including this one, has already reserved the port.
bool reserve_port(std::uint16_t port) {
    static const auto directory = reservation_directory();
    const auto reservation = directory / std::to_string(port);
    for (int attempt = 0; attempt < 2; ++attempt) {
        const unique_fd file{::open(reservation.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0666)};
        if (file.get() >= 0) {
            const auto owner = std::to_string(::getpid());
            return ::write(file.get(), owner.data(), owner.size()) > 0;
        }
        if (errno != EEXIST) return true;  // The directory is not writable, so go on without a reservation.
        if (is_alive(reservation)) return false;
        std::filesystem::remove(reservation);
    }
    return false;
}

}  // namespace

unique_fd::~unique_fd() {
    if (fd_ >= 0) ::close(fd_);
}

std::uint16_t free_port() {
    static thread_local std::random_device random;  // Parallel runs must pick different ports even with the same seed.
    // The range has only 10,000 ports, so a Cluster bus port (port + 10,000) never falls inside it.
    std::uniform_int_distribution<int> range{10'240, 20'239};
    for (int attempt = 0; attempt < 1000; ++attempt) {
        const auto port = static_cast<std::uint16_t>(range(random));
        if (reserve_port(port) && is_free(port) && is_free(static_cast<std::uint16_t>(port + 10'000))) return port;
    }
    throw std::runtime_error{"no free TCP port on 127.0.0.1"};
}

unique_fd listen_on(const address& where, int backlog) {
    const auto name = name_of(where);
    unique_fd fd = new_socket(name.bytes.ss_family);
    if (where.kind == transport::tcp) set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    else ::unlink(where.path.c_str());
    if (::bind(fd.get(), name.get(), name.size) != 0) throw_errno("bind " + where.text());
    if (::listen(fd.get(), backlog) != 0) throw_errno("listen " + where.text());
    set_nonblocking(fd);
    return fd;
}

unique_fd connect_to(const address& where) {
    const auto name = name_of(where);
    unique_fd fd = new_socket(name.bytes.ss_family);
    while (::connect(fd.get(), name.get(), name.size) != 0) {
        if (errno == EISCONN) break;  // An interrupted connect() has completed in the background.
        if (errno != EINTR && errno != EALREADY) throw_errno("connect " + where.text());
    }
    if (where.kind == transport::tcp) set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    return fd;
}

unique_fd accept_from(const unique_fd& listener) {
    unique_fd fd{::accept(listener.get(), nullptr, nullptr)};
    if (!fd) return fd;
    ::fcntl(fd.get(), F_SETFD, FD_CLOEXEC);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    return fd;
}

std::string peer_host(const unique_fd& fd) {
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    std::array<char, INET_ADDRSTRLEN> text{};
    if (::getpeername(fd.get(), reinterpret_cast<sockaddr*>(&peer), &size) != 0 || peer.sin_family != AF_INET ||
        ::inet_ntop(AF_INET, &peer.sin_addr, text.data(), text.size()) == nullptr)
        return {};
    return text.data();
}

void send_all(const unique_fd& fd, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t sent = ::send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR) throw_errno("send");
        if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
}

void set_nonblocking(const unique_fd& fd) {
    const int flags = ::fcntl(fd.get(), F_GETFL);
    if (flags < 0 || ::fcntl(fd.get(), F_SETFL, flags | O_NONBLOCK) != 0) throw_errno("fcntl");
}

void close_gracefully(unique_fd& fd) {
    ::shutdown(fd.get(), SHUT_RDWR);
    fd.reset();
}

void close_with_reset(unique_fd& fd) {
    const linger no_linger{.l_onoff = 1, .l_linger = 0};
    ::setsockopt(fd.get(), SOL_SOCKET, SO_LINGER, &no_linger, sizeof no_linger);
    sockaddr nowhere{};
    nowhere.sa_family = AF_UNSPEC;
    if (::connect(fd.get(), &nowhere, sizeof nowhere) != 0) ::shutdown(fd.get(), SHUT_RDWR);
    fd.reset();
}

}  // namespace tranca::testing
