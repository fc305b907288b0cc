#include "verify/interleave/gate.hpp"

#include <sys/socket.h>

#include "support/resp.hpp"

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

std::string round_trip(const unique_fd& server, std::string_view commands, std::size_t count) {
    testing::send_all(server, commands);
    std::string replies;
    for (std::size_t complete = 0; count > 0;) {
        const auto size = frame_length(std::string_view{replies}.substr(complete));
        if (size == testing::incomplete) replies += receive(server, 0).value();
        else complete += size, --count;
    }
    return replies;
}

// The library writes each command in one piece.
std::string_view take_frame(std::string_view& bytes) {
    const auto frame = bytes.substr(0, frame_length(bytes));
    if (frame.empty()) throw std::runtime_error{"incomplete message: " + std::string{bytes}};
    bytes.remove_prefix(frame.size());
    return frame;
}

}  // namespace

gate::gate(const testing::address& server) : server_(testing::connect_to(server)) {}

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
        if (std::exchange(is_first, false) || words[0] == "SET" || words[0].starts_with("EVAL"))
            requests_.push_back({connection.get()});
        requests_.back().bytes += command;
        ++requests_.back().commands;
    }
}

gate::client_request gate::take_request() {
    auto next = std::move(requests_.front());
    requests_.pop_front();
    return next;
}

std::string gate::execute(const client_request& outgoing) {
    return round_trip(server_, outgoing.bytes, outgoing.commands);
}

void gate::reply(const client_request& answered, const std::string& replies) {
    const auto connection = std::ranges::find(connections_, answered.connection, &unique_fd::get);
    if (connection != connections_.end()) testing::send_all(*connection, replies);
}

void gate::close_connection(int connection) {
    std::erase_if(requests_, [&](const client_request& queued) { return queued.connection == connection; });
    std::ranges::find(connections_, connection, &unique_fd::get)->reset();
}

}  // namespace tranca::interleave
