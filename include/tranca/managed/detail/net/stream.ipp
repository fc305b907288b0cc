#include <tranca/managed/detail/net/stream.hpp>

#include <algorithm>
#include <future>
#include <vector>

#include <fmt/format.h>

#include <tranca/detail/system/resolver.hpp>
#include <tranca/managed/detail/protocol/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

[[noreturn]] void throw_connect_error(const endpoint& where, std::string_view reason,
                                      errc code = errc::connect_failed) {
    throw error(code, fmt::format("connecting to {}: {}", where.printable(), reason));
}

bool is_out_of_descriptors(std::error_code failure) {
    return failure == std::errc::too_many_files_open || failure == std::errc::too_many_files_open_in_system;
}

[[noreturn]] void throw_connect_error(const endpoint& where, std::error_code failure) {
    throw_connect_error(where, failure.message(),
                        is_out_of_descriptors(failure) ? errc::no_resources : errc::connect_failed);
}

// getaddrinfo() has no timeout, so it runs on a detached thread that is abandoned at the deadline. That thread may
// outlive the client and must not refer to it.
os::lookup_result look_up_until(const endpoint& where, clock::time_point deadline) {
    const auto lookup =
        std::make_shared<std::packaged_task<os::lookup_result()>>(std::bind_front(os::look_up, where.host, where.port));
    auto result = lookup->get_future();
    start_thread([lookup] { (*lookup)(); }).detach();
    while (result.wait_until(next_cancellation_check(deadline)) != std::future_status::ready)
        if (clock::now() >= deadline) throw_connect_error(where, "DNS resolution timed out");
    return result.get();
}

std::vector<os::socket_address> addresses_of(const endpoint& where, clock::time_point deadline) {
    auto result = os::is_ip_address(where.host) ? os::look_up(where.host, where.port) : look_up_until(where, deadline);
    if (result.failure) throw_connect_error(where, result.failure);
    if (result.addresses.empty()) throw_connect_error(where, result.reason);
    return std::move(result.addresses);
}

// Firewalls and load balancers drop connections silently, so idle connections are probed, and a request without a TCP
// acknowledgment fails early enough for a retry. A stalled Redis does not trigger this, because its kernel still
// acknowledges.
void set_keepalive(int descriptor, const endpoint& where) noexcept {
    constexpr std::chrono::seconds idle{10}, between_probes{5};
    constexpr milliseconds min_timeout{300};
    constexpr milliseconds max_timeout{60'000};
    const auto unacknowledged = std::clamp(where.command_timeout * 2 / 5, min_timeout, max_timeout);
    os::set_tcp_limits(descriptor, {idle, between_probes, unacknowledged});
}

endpoint::address numeric_address(const os::socket_address& address) {
    auto [host, port] = os::to_numeric(address);
    return {std::move(host), port};
}

// Sockets that connect to several addresses at the same time.
struct connecting_sockets {
    struct attempt {
        os::socket_address address;
        int descriptor = -1;
        std::error_code failure{};
    };

    ~connecting_sockets() {
        for (const auto& entry : pending)
            close_socket(entry.descriptor);
    }

    void begin(const os::socket_address& address) {
        pending.reserve(pending.size() + 1);  // Otherwise push_back() could throw and leak the socket.
        auto& added = attempts.emplace_back(attempt{address});
        added.descriptor = open_socket(address.family);
        added.failure = added.descriptor < 0 ? os::last_error() : os::begin_connect(added.descriptor, address);
        if (!added.failure) pending.push_back({added.descriptor, os::writable, 0});
        else if (added.descriptor >= 0) close_socket(std::exchange(added.descriptor, -1));
    }

    // Waits for an attempt to complete. Returns null on failure or timeout; otherwise the caller owns the socket.
    const attempt* wait(clock::time_point until) {
        if (pending.empty() || !wait_for_any(pending, until)) return nullptr;
        const auto ready = std::ranges::find_if(pending, &os::poll_entry::revents);
        if (ready == pending.end()) return nullptr;
        auto& ended = *std::ranges::find(attempts, ready->descriptor, &attempt::descriptor);
        pending.erase(ready);
        ended.failure = os::connect_result(ended.descriptor);
        if (!ended.failure) return &ended;
        close_socket(std::exchange(ended.descriptor, -1));
        return nullptr;
    }

    [[noreturn]] void throw_failures(const endpoint& where) const {
        std::string reasons;
        for (const auto& tried : attempts) {
            if (is_out_of_descriptors(tried.failure)) throw_connect_error(where, tried.failure);
            if (!reasons.empty()) reasons += "; ";
            if (attempts.size() > 1) reasons += printable(numeric_address(tried.address)) + ": ";
            reasons += tried.failure ? tried.failure.message() : "Connection timed out";
        }
        throw_connect_error(where, reasons);
    }

    std::vector<attempt> attempts;
    std::vector<os::poll_entry> pending;
};

int connect_unix(const endpoint& where, clock::time_point deadline) {
    for (;;) {
        connecting_sockets sockets;
        sockets.begin(os::unix_address(where.path));
        if (const auto* const connected = sockets.wait(deadline)) return connected->descriptor;
        if (sockets.attempts.front().failure != std::errc::resource_unavailable_try_again)
            sockets.throw_failures(where);
        if (clock::now() >= deadline) throw_connect_error(where, "Connection timed out");
        // The listen backlog is full, and poll() cannot wait for room there.
        std::this_thread::sleep_until(next_cancellation_check(std::min(deadline, deadline_after(milliseconds{2}))));
    }
}

connecting_sockets::attempt connect_tcp(const endpoint& where, const std::vector<os::socket_address>& addresses,
                                        clock::time_point deadline) {
    // An address that does not respond must not use up the time of the next one (RFC 8305).
    const auto interval =
        std::min<clock::duration>(milliseconds{250}, (deadline - clock::now()) / std::ssize(addresses));
    connecting_sockets sockets;
    for (auto next = addresses.begin(); next != addresses.end() || !sockets.pending.empty();) {
        if (next != addresses.end()) sockets.begin(*next++);
        const auto* const connected =
            sockets.wait(next == addresses.end() ? deadline : std::min(deadline, clock::now() + interval));
        if (connected != nullptr) return *connected;
        if (!sockets.pending.empty() && clock::now() >= deadline) break;
    }
    sockets.throw_failures(where);
}

}  // namespace

std::vector<endpoint::address> resolve(const endpoint& where, clock::time_point deadline) {
    std::vector<endpoint::address> result;
    for (const auto& address : addresses_of(where, deadline))
        result.push_back(numeric_address(address));
    return result;
}

endpoint::address first_reachable(const endpoint& where, const std::vector<endpoint::address>& addresses,
                                  clock::time_point deadline) {
    std::vector<os::socket_address> candidates;
    for (const auto& address : addresses)
        candidates.push_back(addresses_of(where.at(address), deadline).front());
    const auto connected = connect_tcp(where, candidates, deadline);
    close_socket(connected.descriptor);
    return numeric_address(connected.address);
}

stream::stream(const endpoint& where, clock::time_point deadline) {
    const bool is_tcp = where.kind != endpoint::transport::unix_socket;
    descriptor_ =
        is_tcp ? connect_tcp(where, addresses_of(where, deadline), deadline).descriptor : connect_unix(where, deadline);
    if (is_tcp) set_keepalive(descriptor_, where);
}

stream::~stream() {
    if (!inherited()) close_socket(descriptor_);
}

bool stream::flush() {
    while (sent_ < unsent_.size()) {
        const auto count = os::send(descriptor_, {&unsent_[sent_], unsent_.size() - sent_});
        if (count < 0 && os::would_block()) return false;
        if (count < 0) throw error(errc::connection_lost, os::last_error().message());
        sent_ += static_cast<std::size_t>(count);
    }
    sent_ = 0;
    unsent_.clear();
    if (unsent_.capacity() > 256 * 1'024) unsent_.shrink_to_fit();
    return true;
}

void stream::flush_all(clock::time_point deadline) {
    while (!flush())
        if (!wait_for_event(descriptor_, os::writable, deadline))
            throw error(errc::timeout, "timed out writing to the server");
}

std::string_view stream::receive(std::span<char> buffer, clock::time_point deadline) {
    for (;;) {
        const auto count = os::receive(descriptor_, buffer);
        if (count > 0) return {buffer.data(), static_cast<std::size_t>(count)};
        if (count == 0) throw error(errc::connection_lost, "the server closed the connection");
        if (!os::would_block()) throw error(errc::connection_lost, os::last_error().message());
        if (clock::now() >= deadline || !wait_for_event(descriptor_, os::readable, deadline)) return {};
    }
}

bool stream::readable_or_closed() const noexcept { return os::peek(descriptor_) >= 0 || !os::would_block(); }

}  // namespace tranca::inline TRANCA_ABI::managed::detail
