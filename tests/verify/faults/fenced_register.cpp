#include "verify/faults/fenced_register.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>

namespace tranca::faults_test {

namespace {

using testing::unique_fd;

// With SOCK_SEQPACKET a message arrives whole or not at all, even if its sender is killed.
unique_fd open_socket(const std::filesystem::path& path, const auto& bind_or_connect) {
    unique_fd result{::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0)};
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    std::strncpy(name.sun_path, path.c_str(), sizeof name.sun_path - 1);
    if (!result || bind_or_connect(result.get(), reinterpret_cast<const sockaddr*>(&name), sizeof name) != 0)
        throw std::system_error{errno, std::generic_category(), path.string()};
    return result;
}

std::string receive(const unique_fd& from) {
    std::array<char, 4'096> text{};
    ssize_t got = 0;
    while ((got = ::recv(from.get(), text.data(), text.size(), 0)) < 0 && errno == EINTR) {
    }
    return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0))};
}

bool send(const unique_fd& to, const std::string& text) {
    return ::send(to.get(), text.data(), text.size(), MSG_NOSIGNAL) == static_cast<ssize_t>(text.size());
}

}  // namespace

fenced_register::fenced_register(const std::filesystem::path& socket, const std::filesystem::path& file,
                                 fencing_checks checks)
    : log_{file}, checks_{checks}, listener_{open_socket(socket, ::bind)} {
    if (::listen(listener_.get(), 64) != 0) throw std::system_error{errno, std::generic_category(), socket.string()};
    thread_ = std::jthread{[this](const std::stop_token& stop) { serve(stop); }};
}

void fenced_register::serve(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        std::vector<pollfd> watched{{listener_.get(), POLLIN, 0}};
        for (const auto& client : clients_)
            watched.push_back({client.get(), POLLIN, 0});
        if (::poll(watched.data(), watched.size(), 20) <= 0) continue;
        std::vector<unique_fd> kept;
        for (std::size_t i = 1; i < watched.size(); ++i)
            if (watched[i].revents == 0 || serve_one(clients_[i - 1])) kept.push_back(std::move(clients_[i - 1]));
        if (watched[0].revents != 0)
            if (unique_fd client{::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC)})
                kept.push_back(std::move(client));
        clients_ = std::move(kept);
    }
}

bool fenced_register::serve_one(const unique_fd& client) {
    const auto text = receive(client);
    if (text.empty()) return false;
    auto requested = from_line(text);
    auto& known = registers_[requested.lock];
    const bool is_checked =
        checks_ == fencing_checks::reads_and_writes || (checks_ == fencing_checks::writes && requested.writes);
    const bool is_rejected = is_checked && requested.fence < known.fence;
    if (!is_rejected) {
        if (is_checked) known.fence = std::max(known.fence, requested.fence);
        if (requested.writes) known.value = requested.value;
        requested.value = known.value;
    }
    requested.time = now();
    requested.phase = is_rejected ? phase::failed : phase::ok;
    log_.write(requested);
    return send(client, is_rejected ? "rejected" : std::to_string(known.value));
}

register_client::register_client(const std::filesystem::path& socket) : socket_{open_socket(socket, ::connect)} {}

std::optional<std::int64_t> register_client::access(const record& what) const {
    if (!send(socket_, to_line(what))) throw std::system_error{errno, std::generic_category(), "register"};
    const auto text = receive(socket_);
    if (text.empty()) throw std::runtime_error{"the register closed the connection"};
    return text == "rejected" ? std::nullopt : std::optional{std::stoll(text)};
}

}  // namespace tranca::faults_test
