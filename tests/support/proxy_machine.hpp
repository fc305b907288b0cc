// proxy_machine: what a tcp_proxy does, in the proxy's own thread; used by tcp_proxy only. Takes in (proxy_intake.cpp),
// passes on (proxy_delivery.cpp), obeys (proxy_machine.cpp).
//
//     machine.run([&] { machine.delays.push_back(rule); });   // from any thread; in force when it returns
//
// The public members are the faults in force; they are touched inside run() only.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <list>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "support/command_match.hpp"
#include "support/deadline.hpp"
#include "support/poll_thread.hpp"
#include "support/socket.hpp"
#include "support/tcp_proxy.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

struct proxy_parcel {
    std::string bytes;
    steady::time_point due;
    tcp_proxy::hold_id held;  // every_hold: not held
};

// One direction of one connection.
struct proxy_lane {
    std::string unframed;
    std::deque<proxy_parcel> waiting;
    std::string outgoing;
    steady::time_point last_due{};
    steady::time_point next_send{};
    steady::time_point next_read{};
    bool opaque{false};  // not RESP: passes in the pieces that come
    bool ended{false};   // the sender has closed
    bool broken{false};  // ... by a reset
    bool shut{false};    // the receiver was told, or is gone: nothing more can be sent
    bool full{false};    // the receiver's window is

    [[nodiscard]] bool empty() const { return unframed.empty() && waiting.empty() && outgoing.empty(); }
};

struct proxy_connection {
    std::size_t number;
    unique_fd client;
    unique_fd server;
    proxy_lane to_server{};
    proxy_lane to_client{};
    std::string from{};  // the client's address; empty when it has none
    std::deque<seen_command> unanswered{};

    [[nodiscard]] proxy_lane& lane(direction way) { return way == direction::to_server ? to_server : to_client; }
    [[nodiscard]] const unique_fd& source(direction way) const { return way == direction::to_server ? client : server; }
    [[nodiscard]] const unique_fd& target(direction way) const { return way == direction::to_server ? server : client; }
};

struct proxy_delay {
    direction way;
    delay_span span;
    command_match match;
};

struct proxy_hold {
    tcp_proxy::hold_id id;
    direction way;
    command_match match;
    std::size_t connection{0};  // that met it; 0: none yet
};

struct proxy_swallow {
    command_match match;
    ending how;
};

struct proxy_limit {
    direction way;
    std::size_t connection;
    std::size_t left;
    ending how;
};

struct proxy_black_hole {
    direction way;
    std::size_t connection;
    std::string from;  // empty: from anywhere
};

struct proxy_pace {
    std::size_t size;
    std::chrono::microseconds pause;
};

// What a throttled client writes has to wait in its own buffer.
void proxy_shrink_window(const unique_fd& fd, std::size_t size);

class tcp_proxy::machine {
public:
    machine(address to, transport listen);

    std::vector<proxy_delay> delays;
    std::vector<proxy_hold> holds;
    std::vector<proxy_swallow> swallows;
    std::vector<proxy_limit> limits;
    std::vector<proxy_black_hole> black_holes;
    std::optional<proxy_pace> fragments;
    std::optional<proxy_pace> throttle;
    std::vector<seen_command> commands;
    std::size_t connections_seen{0};
    std::size_t swallowed{0};
    std::size_t last_hold{0};

    void let_go(hold_id which);
    void cut_held(hold_id which);
    void cut(std::size_t connection);
    void begin_throttle(proxy_pace pace);
    void refuse();
    void accept_again();
    void redirect(address to);
    [[nodiscard]] std::size_t connections_open() const { return connections_.size(); }
    [[nodiscard]] const address& where() const { return where_; }

    template <typename Job>
    auto run(Job job) {
        return thread_.run(std::move(job));
    }

private:
    steady::time_point prepare(std::vector<pollfd>& watched);
    void handle(const std::vector<pollfd>& watched);
    void accept_all();
    void receive(proxy_connection& connection, direction way);
    void cut_into_messages(proxy_connection& connection, direction way);
    [[nodiscard]] bool take_message(proxy_connection& connection, direction way, std::string_view bytes);
    [[nodiscard]] bool swallow(proxy_connection& connection, const seen_command& command);
    void enqueue(proxy_connection& connection, direction way, std::string_view bytes, const seen_command& command);
    void pump(proxy_connection& connection, direction way);
    void send(proxy_connection& connection, direction way);
    void spend(proxy_connection& connection, direction way, std::size_t bytes);
    void finish_lane(proxy_connection& connection, direction way);
    void end(proxy_connection& connection, ending how);
    void drop_ended();
    [[nodiscard]] bool black(const proxy_connection& connection, direction way) const;
    [[nodiscard]] std::size_t allowance(const proxy_connection& connection, direction way) const;
    [[nodiscard]] steady::time_point due(proxy_connection& connection, direction way) const;
    [[nodiscard]] bool may_read(const proxy_lane& lane, direction way) const;

    address upstream_;
    temporary_directory home_;  // of the Unix socket
    address where_;
    unique_fd listener_;
    std::list<proxy_connection> connections_;
    std::mt19937_64 chance_;
    poll_thread thread_;  // the last member: it uses all the others
};

}  // namespace tranca::testing
