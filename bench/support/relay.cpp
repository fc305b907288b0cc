#include "support/relay.hpp"

#include <hiredis/hiredis.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <iostream>
#include <stdexcept>
#include <system_error>
#include <vector>

#include "support/system.hpp"

namespace tranca::bench {
namespace {

constexpr std::chrono::milliseconds round_trip{1};

// Listens on an ephemeral port, and prints that port for the parent process.
int listen_on_loopback() {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    const int on = 1;  // Accepted sockets inherit TCP_NODELAY.
    if (setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 || bind(listener, generic, size) != 0 ||
        listen(listener, SOMAXCONN) != 0 || getsockname(listener, generic, &size) != 0)
        throw std::system_error(errno, std::generic_category(), "the relay cannot listen");
    std::cout << ntohs(address.sin_port) << std::endl;
    return listener;
}

// Blocks until everything is sent. Errors are ignored because the next read from the socket reports them.
void send_all(int socket, std::string_view bytes) {
    for (ssize_t sent = 0; !bytes.empty() && (sent = send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL)) > 0;)
        bytes.remove_prefix(static_cast<std::size_t>(sent));
}

class relay_loop {
public:
    // If `port` is 0, `host` is the path of a Unix socket.
    relay_loop(std::string host, int port) : host_(std::move(host)), port_(port) {}

    void run_once() {
        wait();
        while (!replies_.empty() && replies_.front().due <= clock::now()) {
            send_all(replies_.front().client, replies_.front().bytes);
            replies_.pop_front();
        }
        for (std::size_t i = 1; i < sockets_.size();) {
            if (forward(sockets_[i], sockets_[i + 1])) i += 2;
            else close_pair(i);
        }
        if (sockets_.front().revents != 0) accept_client();
    }

private:
    struct delayed_reply {
        clock::time_point due;
        int client;
        std::string bytes;
    };

    void wait() {
        if (replies_.empty()) poll_for(sockets_, std::nullopt);
        else poll_for(sockets_, std::max(replies_.front().due - clock::now(), clock::duration{}));
    }

    // Returns false if either side has closed its connection.
    bool forward(const pollfd& client, const pollfd& server) {
        if (client.revents != 0) {
            const auto request = receive(client.fd);
            if (request.empty()) return false;
            send_all(server.fd, request);
        }
        if (server.revents == 0) return true;
        const auto reply = receive(server.fd);
        replies_.push_back({clock::now() + round_trip, client.fd, std::string{reply}});
        return !reply.empty();
    }

    std::string_view receive(int socket) {
        const auto size = std::max<ssize_t>(recv(socket, buffer_.data(), buffer_.size(), 0), 0);
        return {buffer_.data(), static_cast<std::size_t>(size)};
    }

    void close_pair(std::size_t index) {
        const auto client = sockets_.begin() + static_cast<std::ptrdiff_t>(index);
        std::erase_if(replies_, [&](const delayed_reply& reply) { return reply.client == client->fd; });
        close(client[0].fd);
        close(client[1].fd);
        sockets_.erase(client, client + 2);
    }

    void accept_client() {
        const int client = accept(sockets_.front().fd, nullptr, nullptr);
        if (client < 0) return;
        auto* const server = port_ == 0 ? redisConnectUnix(host_.c_str()) : redisConnect(host_.c_str(), port_);
        if (server == nullptr || server->err != 0) throw std::runtime_error("the relay cannot reach the server");
        sockets_.push_back({client, POLLIN, 0});
        sockets_.push_back({redisFreeKeepFd(server), POLLIN, 0});
    }

    const std::string host_;
    const int port_;
    // The listener comes first, followed by a client socket and a server socket for each connection.
    std::vector<pollfd> sockets_{{listen_on_loopback(), POLLIN, 0}};
    std::deque<delayed_reply> replies_;
    std::array<char, 65'536> buffer_{};
};

}  // namespace

relay::relay(const connection_options& server) : where_(server) {
    const bool is_unix = !server.unix_socket.empty();
    process_.write_line(is_unix ? server.unix_socket : server.host);
    process_.write_line(std::to_string(is_unix ? 0 : server.port));
    const auto port = process_.read_line();
    if (!port) throw std::runtime_error("the relay failed to start");
    where_.unix_socket.clear();
    where_.host = "127.0.0.1";
    where_.port = std::stoi(*port);
}

void run_relay() {
    use_precise_timers();
    std::string host;
    int port = 0;
    std::getline(std::cin, host) >> port;
    for (relay_loop loop{host, port};;)
        loop.run_once();
}

}  // namespace tranca::bench
