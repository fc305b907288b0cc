// A proxy for one client that holds each request until the scheduler lets it pass.
//
//     proxy.read_from_client();
//     const auto next = proxy.take_request();
//     proxy.reply(next, proxy.execute(next));
//
// The gate needs no thread because it uses Unix sockets, where data can be read as soon as it has been written.
#pragma once

#include <deque>

#include "support/socket.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::interleave {

class gate {
public:
    /// A script, a transaction, or plain commands that were written together.
    struct client_request {
        int connection;
        std::string bytes{};
        std::size_t commands = 0;
    };

    explicit gate(const testing::address& server);

    [[nodiscard]] const std::string& socket_path() const { return address_.path; }

    /// Accepts connections and queues their requests.
    void read_from_client();
    [[nodiscard]] bool has_request() const { return !requests_.empty(); }
    [[nodiscard]] client_request take_request();

    /// Runs a request and returns its replies.
    [[nodiscard]] std::string execute(const client_request& outgoing);
    void reply(const client_request& answered, const std::string& replies);

    /// Closes a connection and drops its queued requests.
    void close_connection(int connection);

private:
    void queue_requests(testing::unique_fd& connection, std::string_view bytes);

    testing::temporary_directory directory_;
    testing::address address_ = testing::address::unix_socket(directory_ / "gate.sock");
    testing::unique_fd listener_ = testing::listen_on(address_);
    testing::unique_fd server_;
    std::vector<testing::unique_fd> connections_;

    std::deque<client_request> requests_;
};

}  // namespace tranca::interleave
