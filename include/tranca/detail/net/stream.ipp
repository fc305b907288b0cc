#include <tranca/detail/net/stream.hpp>

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <future>
#include <utility>

#include <fmt/format.h>

namespace tranca::detail {

namespace {

bool would_block(int error_number) noexcept {
    return error_number == EAGAIN || error_number == EWOULDBLOCK || error_number == EINTR;
}

[[noreturn]] void refuse(const endpoint& where, std::string_view reason, errc code = errc::connect_failed) {
    throw error(code, fmt::format("connecting to {}: {}", where.printable(), reason));
}

[[noreturn]] void refuse(const endpoint& where, int failure) {
    const bool is_full = failure == EMFILE || failure == ENFILE;
    refuse(where, std::strerror(failure), is_full ? errc::no_resources : errc::connect_failed);
}

// Returns -1 and sets errno on failure.
int try_to_connect(const sockaddr_un& address) {
    const int descriptor = open_socket(AF_UNIX);
    if (descriptor < 0 || ::connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
        return descriptor;
    const int failure = errno;
    close_socket(descriptor);
    errno = failure;
    return -1;
}

int connect_unix(const endpoint& where, clock::time_point deadline) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    where.path.copy(address.sun_path, sizeof address.sun_path - 1);
    for (;;) {
        if (const int descriptor = try_to_connect(address); descriptor >= 0) return descriptor;
        if (errno != EAGAIN) refuse(where, errno);
        if (clock::now() >= deadline) refuse(where, ETIMEDOUT);
        // The listen backlog is full, and poll() cannot wait for room there.
        std::this_thread::sleep_until(next_cancellation_check(std::min(deadline, deadline_after(milliseconds{2}))));
    }
}

using address_list = std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)>;

struct resolver_result {
    address_list addresses;
    int status;
    int error_number;
};

// It may run after the client has ended, so it uses only the C library.
resolver_result ask_resolver(const std::string& host, const std::string& port) {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* addresses = nullptr;
    const int status = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &addresses);
    return {{addresses, &::freeaddrinfo}, status, errno};
}

// The resolver has no time limit that we could set. So another thread asks it, and is left behind if it is too slow.
resolver_result ask_resolver_until(const endpoint& where, clock::time_point deadline) {
    const auto lookup = std::make_shared<std::packaged_task<resolver_result()>>(
        std::bind_front(ask_resolver, where.host, std::to_string(where.port)));
    auto result = lookup->get_future();
    start_thread([lookup] { (*lookup)(); }).detach();
    while (result.wait_until(next_cancellation_check(deadline)) != std::future_status::ready)
        if (clock::now() >= deadline) refuse(where, "the name service did not answer in time");
    return result.get();
}

address_list look_up(const endpoint& where, clock::time_point deadline) {
    auto result = is_ip_address(where.host) ? ask_resolver(where.host, std::to_string(where.port))
                                            : ask_resolver_until(where, deadline);
    if (result.status == EAI_SYSTEM) refuse(where, result.error_number);
    if (result.status != 0) refuse(where, ::gai_strerror(result.status));
    return std::move(result.addresses);
}

void set_tcp_option(int descriptor, int level, int option, int value) noexcept {
    ::setsockopt(descriptor, level, option, &value, sizeof value);
}

// Firewalls and load balancers drop connections silently. So idle connections are probed, and a request without a TCP
// acknowledgement fails early enough for a retry. A frozen Redis does not trigger this, since its kernel still
// acknowledges.
void set_keepalive(int descriptor, const endpoint& where) noexcept {
    constexpr int idle_seconds = 10;
    constexpr int seconds_between_probes = 5;
    constexpr milliseconds shortest{300};
    constexpr milliseconds longest{60'000};
    const auto unacknowledged = std::clamp(where.command_timeout * 2 / 5, shortest, longest);
    set_tcp_option(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
    set_tcp_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_tcp_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_seconds);
    set_tcp_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, seconds_between_probes);
    set_tcp_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(unacknowledged.count()));
}

// Sockets that connect to several addresses at the same time.
struct connecting_sockets {
    ~connecting_sockets() {
        for (const auto& each : pending)
            close_socket(each.fd);
    }

    void begin(const addrinfo& address) {
        pending.reserve(pending.size() + 1);  // so that no socket leaks
        const int descriptor = open_socket(address.ai_family);
        const bool has_begun = descriptor >= 0 && (::connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 ||
                                                   errno == EINPROGRESS || errno == EINTR);
        if (has_begun) return pending.push_back({descriptor, POLLOUT, 0});
        failure = errno;
        if (descriptor >= 0) close_socket(descriptor);
    }

    // Waits until one is connected, and returns it. -1: one has failed, or the time is over.
    int wait(clock::time_point until) {
        if (pending.empty() || !wait_for_any(pending, until)) return -1;
        const auto ready = std::ranges::find_if(pending, &pollfd::revents);
        if (ready == pending.end()) return -1;
        const int descriptor = ready->fd;
        pending.erase(ready);
        socklen_t size = sizeof failure;
        if (::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &failure, &size) == 0 && failure == 0) return descriptor;
        close_socket(descriptor);
        return -1;
    }

    std::vector<pollfd> pending;
    int failure = EADDRNOTAVAIL;  // the last errno
};

int connect_tcp(const endpoint& where, clock::time_point deadline) {
    const auto addresses = look_up(where, deadline);
    int count = 0;
    for (const auto* each = addresses.get(); each != nullptr; each = each->ai_next)
        ++count;
    // An address that does not respond must not use up the time of the next one (RFC 8305).
    const auto interval = std::min<clock::duration>(milliseconds{250}, (deadline - clock::now()) / count);
    connecting_sockets sockets;
    for (const auto* next = addresses.get(); next != nullptr || !sockets.pending.empty();) {
        if (next != nullptr) sockets.begin(*std::exchange(next, next->ai_next));
        const int connected = sockets.wait(next == nullptr ? deadline : std::min(deadline, clock::now() + interval));
        if (connected >= 0) return connected;
        if (!sockets.pending.empty() && clock::now() >= deadline) refuse(where, ETIMEDOUT);
    }
    refuse(where, sockets.failure);
}

}  // namespace

bool is_ip_address(const std::string& host) noexcept {
    in6_addr buffer{};
    return ::inet_pton(AF_INET, host.c_str(), &buffer) == 1 || ::inet_pton(AF_INET6, host.c_str(), &buffer) == 1;
}

stream::stream(const endpoint& where, clock::time_point deadline) {
    const bool is_tcp = where.kind != endpoint::transport::unix_socket;
    descriptor_ = is_tcp ? connect_tcp(where, deadline) : connect_unix(where, deadline);
    if (is_tcp) set_keepalive(descriptor_, where);
}

stream::~stream() {
    if (!inherited()) close_socket(descriptor_);
}

bool stream::flush() {
    while (sent_ < unsent_.size()) {
        const auto count = ::send(descriptor_, &unsent_[sent_], unsent_.size() - sent_, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (count < 0 && would_block(errno)) return false;
        if (count < 0) throw error(errc::connection_lost, std::strerror(errno));
        sent_ += static_cast<std::size_t>(count);
    }
    sent_ = 0;
    unsent_.clear();
    if (unsent_.capacity() > 256 * 1'024) unsent_.shrink_to_fit();
    return true;
}

void stream::flush_all(clock::time_point deadline) {
    while (!flush())
        if (!wait_for_event(descriptor_, POLLOUT, deadline))
            throw error(errc::timeout, "the server takes no more bytes");
}

std::string_view stream::receive(std::span<char> buffer, clock::time_point deadline) {
    for (;;) {
        const auto count = ::recv(descriptor_, buffer.data(), buffer.size(), MSG_DONTWAIT);
        if (count > 0) return {buffer.data(), static_cast<std::size_t>(count)};
        if (count == 0) throw error(errc::connection_lost, "the server closed the connection");
        if (!would_block(errno)) throw error(errc::connection_lost, std::strerror(errno));
        if (clock::now() >= deadline || !wait_for_event(descriptor_, POLLIN, deadline)) return {};
    }
}

bool stream::readable_or_closed() const noexcept {
    char byte = 0;
    return ::recv(descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) >= 0 || !would_block(errno);
}

}  // namespace tranca::detail
