// A proxy for one client that holds each request and notification until the scheduler lets it pass.
//
//     connection redis{proxy.url()};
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

    [[nodiscard]] std::string url() const { return address_.url(); }
    [[nodiscard]] const std::string& socket_path() const { return address_.path; }

    /// Accepts connections, queues requests, and answers SUBSCRIBE.
    void read_from_client();
    [[nodiscard]] bool has_request() const { return !requests_.empty(); }
    [[nodiscard]] client_request take_request();

    /// Runs a request and returns its replies, once the server has written all notifications that it caused.
    [[nodiscard]] std::string execute(const client_request& outgoing);
    void reply(const client_request& answered, const std::string& replies);

    /// Closes a connection and drops its queued requests.
    void close_connection(int connection);

    /// Queues the published notifications, except those for released owner tokens, which no client listens for.
    void read_notifications();
    [[nodiscard]] bool has_notification() const { return !notifications_.empty(); }
    void deliver_notification() { testing::send_all(subscriber_, notifications_.front()); }
    void drop_notification() { notifications_.pop_front(); }

    [[nodiscard]] bool is_subscribed() const { return static_cast<bool>(subscriber_); }

    /// Closes the subscription, and prevents a new one until reset().
    void end_subscription();

    /// Prepares the gate for the next schedule.
    void reset(bool allows_subscription);

private:
    void queue_requests(testing::unique_fd& connection, std::string_view bytes);
    void subscribe(testing::unique_fd& connection, std::string_view command);
    void answer_health_check(const testing::unique_fd& connection, const std::string& channel);

    testing::temporary_directory directory_;
    testing::address address_ = testing::address::unix_socket(directory_ / "gate.sock");
    testing::unique_fd listener_ = testing::listen_on(address_);
    testing::unique_fd server_;               // for requests
    testing::unique_fd server_subscription_;  // for notifications
    std::vector<testing::unique_fd> connections_;
    testing::unique_fd subscriber_;
    bool allows_subscription_ = false;

    std::deque<client_request> requests_;
    std::deque<std::string> notifications_;
    std::set<std::string> released_tokens_;
};

}  // namespace tranca::interleave
