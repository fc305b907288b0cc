// A proxy for one client, which keeps each request and each notice until the scheduler lets it pass.
//
//     client redis{proxy.url()};
//     proxy.read_from_client();
//     const auto next = proxy.take_request();
//     proxy.reply(next, proxy.execute(next));
//
// It has no thread. Its sockets are Unix sockets, so the receiver can read at once what the sender has written.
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

    /// Accepts connections, queues requests, and answers SUBSCRIBE.
    void read_from_client();
    [[nodiscard]] bool has_request() const { return !requests_.empty(); }
    [[nodiscard]] client_request take_request();

    /// Returns the replies. The server has then written all notices that the request has caused.
    [[nodiscard]] std::string execute(const client_request& outgoing);
    void reply(const client_request& answered, const std::string& replies);

    /// The later requests on that connection are lost, too.
    void close_connection(int connection);

    /// Queues the notices that the server has published. Drops those for released tokens, which no client listens for.
    void read_notices();
    [[nodiscard]] bool has_notice() const { return !notices_.empty(); }
    void deliver_notice() { testing::send_all(subscriber_, notices_.front()); }
    void drop_notice() { notices_.pop_front(); }

    [[nodiscard]] bool is_subscribed() const { return static_cast<bool>(subscriber_); }

    /// The client cannot subscribe again until reset().
    void end_subscription();

    /// For the next schedule.
    void reset(bool allows_subscription);

private:
    void queue_requests(testing::unique_fd& connection, std::string_view bytes);
    void subscribe(testing::unique_fd& connection, std::string_view command);
    void answer_test(const testing::unique_fd& connection, const std::string& channel);

    testing::temporary_directory home_;
    testing::address address_ = testing::address::unix_socket(home_ / "gate.sock");
    testing::unique_fd listener_ = testing::listen_on(address_);
    testing::unique_fd server_;               // for requests
    testing::unique_fd server_subscription_;  // for notices
    std::vector<testing::unique_fd> connections_;
    testing::unique_fd subscriber_;
    bool allows_subscription_ = false;

    std::deque<client_request> requests_;
    std::deque<std::string> notices_;
    std::set<std::string> released_tokens_;
};

}  // namespace tranca::interleave
