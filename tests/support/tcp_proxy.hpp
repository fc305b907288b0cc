// A proxy that injects network faults between a client and a server.
//
//     tcp_proxy proxy{server.tcp()};
//     connection redis{proxy.url()};
//     proxy.swallow_reply("SET");  // The server executes SET, but the client sees a connection reset.
//
// The proxy forwards everything until a fault is set. Each fault is in effect when its function returns, but does not
// change delays that have already started. Connections are numbered from 1 in the order of their arrival. The proxy
// parses RESP so that faults can target individual commands and replies, and it forwards other data, such as TLS, in
// the chunks in which it arrives. All member functions are thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <list>
#include <optional>
#include <random>

#include "support/poll_thread.hpp"
#include "support/resp.hpp"
#include "support/seed.hpp"
#include "support/temporary_directory.hpp"

namespace tranca::testing {

enum class direction { to_server, to_client };
enum class ending { reset, close, keep_open };  // `reset` sends RST, and `close` sends FIN.

struct delay_range {
    milliseconds minimum;
    milliseconds maximum;

    delay_range(milliseconds fixed) : minimum{fixed}, maximum{fixed} {}  // NOLINT: implicit by design
    delay_range(milliseconds from, milliseconds to) : minimum{from}, maximum{to} {}
};

// A scripted reply of a fake_server.
struct fake_reply {
    std::string bytes{};  // Sent verbatim. May be empty.
    ending then{ending::keep_open};
    milliseconds after{0};  // The delay before the reply is sent.
};
using responder = std::function<fake_reply(const seen_command&)>;

class tcp_proxy {
public:
    using hold_id = std::size_t;
    static constexpr std::size_t every_connection = 0;
    static constexpr hold_id every_hold = 0;

    explicit tcp_proxy(address upstream, transport listen = transport::tcp);
    ~tcp_proxy();

    [[nodiscard]] std::string url() const { return where_.url(); }
    [[nodiscard]] address where() const { return where_; }

    // Removes all faults, delivers the data that they held back, and accepts connections again.
    void pass();

    // These delay matching messages without reordering a connection. Each delay is drawn from the range at random,
    // using the test seed.
    void delay_requests(delay_range delay, command_match match = any_command());
    void delay_replies(delay_range delay, command_match match = any_command());

    // Stops forwarding in one direction, including FIN and RST. pass() delivers the data late, as TCP retransmission
    // would after a partition.
    void black_hole(direction flow, std::size_t connection = every_connection);
    // Stops forwarding in both directions for all current and future connections from this IPv4 address.
    void black_hole_from(const std::string& host);

    // Forwards the data, but not that the server has closed a connection, as stunnel does after it has ended TLS.
    void hide_closes();

    // Resets both sides of all open connections, which discards the data in flight.
    void reset_connections();
    // Forwards `bytes` more bytes in this direction, and then ends the connection that carried the last one.
    void disconnect_after(std::size_t bytes, direction flow, ending how = ending::reset);

    // Drops the reply to the next matching command after the server has executed it, and ends the connection as given.
    void swallow_reply(command_match match = any_command(), ending how = ending::reset);
    [[nodiscard]] bool wait_until_swallowed(milliseconds limit);

    // Holds back the next matching request or reply, and everything behind it on that connection. A held request
    // reaches the server on forward_held() even if its client has disconnected in the meantime.
    hold_id hold(command_match match, direction flow = direction::to_server);
    hold_id hold_reply(command_match match) { return hold(std::move(match), direction::to_client); }
    [[nodiscard]] bool wait_until_held(milliseconds limit, hold_id which = every_hold);
    void forward_held(hold_id which = every_hold);  // Also cancels a hold that has not matched yet.
    void reset_held();                              // Resets the held connections and discards their messages.

    // Splits replies into chunks of `size` bytes, to force partial reads in the client.
    void fragment_replies(std::size_t size = 1, std::chrono::microseconds pause = std::chrono::microseconds{200});

    void refuse_connections();  // Makes connect() fail with ECONNREFUSED.
    void accept_connections();
    void redirect(address upstream);  // Affects only new connections.

    [[nodiscard]] std::size_t connections_seen() const;
    [[nodiscard]] std::size_t connections_open() const;
    [[nodiscard]] std::vector<seen_command> commands() const;              // Lists the commands in order of arrival.
    [[nodiscard]] std::size_t commands(const command_match& match) const;  // Counts the matching commands.
    void forget_commands();

protected:
    // From the next command on, `reply` replaces the server.
    void reply_with(responder reply);

private:
    struct stream;
    struct link;
    struct delay_rule {
        direction flow;
        delay_range span;
        command_match match;
    };
    struct hold_rule {
        hold_id id;
        direction flow;
        command_match match;
        std::size_t connection{0};  // The connection on which the rule matched, or 0 if it has not yet.
    };
    struct byte_limit {
        direction flow;
        std::size_t left;
        ending how;
    };
    struct rate_limit {
        std::size_t size;
        std::chrono::microseconds pause;
    };
    struct fault_set {
        std::vector<delay_rule> delays;
        std::vector<hold_rule> holds;
        std::vector<std::pair<command_match, ending>> swallows;
        std::vector<std::function<bool(const link&, direction)>> black_holes;
        std::deque<byte_limit> limits;  // Only the first limit for each direction is active.
        std::optional<rate_limit> fragments;
        bool hides_closes{false};
    };

    // Only the proxy's thread calls these functions and changes the members.
    steady::time_point prepare(std::vector<pollfd>& watched);
    void handle(const std::vector<pollfd>& watched);
    void accept_all();
    void receive(link& connection, direction flow);
    void split_messages(link& connection, direction flow);
    void take_request(link& connection, std::string_view bytes);
    void take_reply(link& connection, std::string_view bytes);
    void enqueue(link& connection, direction flow, std::string_view bytes, const seen_command& command);
    void pump(link& connection, direction flow);
    void send(link& connection, direction flow);
    void release_held(hold_id which);
    [[nodiscard]] bool is_black_holed(const link& connection, direction flow) const;
    [[nodiscard]] steady::time_point due(link& connection, direction flow) const;

    address upstream_;
    responder responder_;
    temporary_directory home_;  // Contains the Unix socket.
    const address where_;
    unique_fd listener_{listen_on(where_)};
    std::list<link> connections_;
    fault_set faults_;
    std::vector<seen_command> commands_;
    std::size_t connections_seen_{0};
    hold_id last_hold_{0};
    std::mt19937_64 random_{seed("tcp_proxy")};
    mutable poll_thread thread_;  // Declared last because the thread uses all other members.
};

}  // namespace tranca::testing
