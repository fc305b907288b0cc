#include "verify/interleave/gate.hpp"

#include <sys/socket.h>

#include "support/resp.hpp"
#include "verify/interleave/diagram.hpp"
#include "verify/interleave/extension.hpp"

namespace tranca::interleave {

namespace {

using testing::frame_length;
using testing::unique_fd;

// Returns an empty string if nothing has arrived, or nullopt if the connection is closed.
std::optional<std::string> receive(const unique_fd& connection, int flags = MSG_DONTWAIT) {
    std::string bytes;
    for (std::array<char, 8'192> buffer;; flags = MSG_DONTWAIT) {
        const auto size = ::recv(connection.get(), buffer.data(), buffer.size(), flags);
        if (size < 0 && errno == EAGAIN) return bytes;
        if (size <= 0) return std::nullopt;
        bytes.append(buffer.data(), static_cast<std::size_t>(size));
        if (static_cast<std::size_t>(size) < buffer.size()) return bytes;
    }
}

std::string round_trip(const unique_fd& server, std::string_view commands, std::size_t count = 1) {
    testing::send_all(server, commands);
    std::string replies;
    for (std::size_t complete = 0; count > 0;) {
        const auto size = frame_length(std::string_view{replies}.substr(complete));
        if (size == testing::incomplete) replies += receive(server, 0).value();
        else complete += size, --count;
    }
    return replies;
}

// The library writes each command in one piece, and the server does the same for each notification.
std::string_view take_frame(std::string_view& bytes) {
    const auto frame = bytes.substr(0, frame_length(bytes));
    if (frame.empty()) throw std::runtime_error{"incomplete message: " + std::string{bytes}};
    bytes.remove_prefix(frame.size());
    return frame;
}

bool is_release_script(const std::string& word) {
    return std::ranges::any_of(all_scripts(),
                               [&](const auto& script) { return script.is_release && script.sha1 == word; });
}

}  // namespace

gate::gate(const testing::address& server)
    : server_(testing::connect_to(server)), server_subscription_(testing::connect_to(server)) {}

void gate::read_from_client() {
    while (auto connection = testing::accept_from(listener_))
        connections_.push_back(std::move(connection));
    for (auto& connection : connections_) {
        if (!connection) continue;
        if (const auto bytes = receive(connection)) queue_requests(connection, *bytes);
        else close_connection(connection.get());
    }
    std::erase_if(connections_, [](const unique_fd& connection) { return !connection; });
}

void gate::queue_requests(unique_fd& connection, std::string_view bytes) {
    for (bool is_first = true; !bytes.empty();) {
        const auto command = take_frame(bytes);
        const auto words = testing::command_words(command);
        if (words[0] == "SUBSCRIBE") return subscribe(connection, command);
        if (words[0] == "EVAL" && words.back() == "test") {
            answer_health_check(connection, words[3]);
            continue;
        }
        if (std::exchange(is_first, false) || words[0] == "SET" || words[0].starts_with("EVAL"))
            requests_.push_back({connection.get()});
        requests_.back().bytes += command;
        ++requests_.back().commands;
        if (std::ranges::any_of(words, is_release_script)) released_tokens_.insert(tokens_in(command).at(0));
    }
}

// A subscription health check changes nothing on the server, so it is answered at once instead of becoming a step.
void gate::answer_health_check(const unique_fd& connection, const std::string& channel) {
    const auto message =
        "*3\r\n$7\r\nmessage\r\n$" + std::to_string(channel.size()) + "\r\n" + channel + "\r\n$4\r\ntest\r\n";
    if (is_subscribed()) testing::send_all(subscriber_, message);
    testing::send_all(connection, ":1\r\n");
}

void gate::subscribe(unique_fd& connection, std::string_view command) {
    if (!allows_subscription_) return testing::send_all(connection, "-NOPERM this user has no channels\r\n");
    static_cast<void>(receive(server_subscription_));
    testing::send_all(connection, round_trip(server_subscription_, command));
    subscriber_ = std::exchange(connection, {});
}

gate::client_request gate::take_request() {
    auto next = std::move(requests_.front());
    requests_.pop_front();
    return next;
}

// The server may write the reply before a notification, but it writes both before it reads the PING.
std::string gate::execute(const client_request& outgoing) {
    auto replies = round_trip(server_, outgoing.bytes, outgoing.commands);
    if (outgoing.bytes.find("\r\nEVAL") != std::string::npos) round_trip(server_, "PING\r\n");
    return replies;
}

void gate::reply(const client_request& answered, const std::string& replies) {
    const auto connection = std::ranges::find(connections_, answered.connection, &unique_fd::get);
    if (connection != connections_.end()) testing::send_all(*connection, replies);
}

void gate::close_connection(int connection) {
    std::erase_if(requests_, [&](const client_request& queued) { return queued.connection == connection; });
    std::ranges::find(connections_, connection, &unique_fd::get)->reset();
}

void gate::read_notifications() {
    if (!is_subscribed()) return;
    const auto received = receive(server_subscription_).value();
    for (std::string_view bytes = received; !bytes.empty();)
        notifications_.emplace_back(take_frame(bytes));
    std::erase_if(notifications_, [&](const std::string& message) {
        return released_tokens_.contains(testing::command_words(message).back().substr(0, token_size));
    });
}

void gate::end_subscription() {
    if (!is_subscribed()) return;
    read_notifications();
    round_trip(server_subscription_, "UNSUBSCRIBE\r\n");
    subscriber_.reset();
    notifications_.clear();
    allows_subscription_ = false;
}

void gate::reset(bool allows_subscription) {
    read_notifications();
    notifications_.clear();
    released_tokens_.clear();
    allows_subscription_ = allows_subscription;
}

}  // namespace tranca::interleave
