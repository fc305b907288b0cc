// tcp_proxy: a proxy in front of a server that fails on demand.
//
//     tcp_proxy proxy{server.tcp()};
//     client redis{proxy.url()};
//     proxy.swallow_reply("SET");                          // the server runs it, the client gets a reset instead
//
// Passes everything until a fault is set. A call returns when it is in force; what an earlier fault has begun (a delay
// that runs) is not taken back. Connections count from 1 in the order of their arrival. Knows RESP, so that it finds
// single commands and replies; what is not RESP (TLS) passes in the pieces in which it came. Thread-safe.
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
enum class ending { reset, close, keep_open };  // reset: RST by SO_LINGER 0;  close: FIN

struct delay_span {
    milliseconds least;
    milliseconds most;

    delay_span(milliseconds fixed) : least{fixed}, most{fixed} {}  // NOLINT: 5ms is a span
    delay_span(milliseconds from, milliseconds to) : least{from}, most{to} {}
};

// What a fake_server sends.
struct fake_reply {
    std::string bytes{};  // sent as they are; empty: nothing is sent
    ending then{ending::keep_open};
    milliseconds after{0};  // how long the reply takes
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
    [[nodiscard]] std::string tls_url() const { return "rediss://" + where_.text(); }
    [[nodiscard]] address where() const { return where_; }

    // Ends every fault: what was kept flows, what was held goes, new connections are welcome.
    void pass();

    // Later ones never overtake earlier ones of the same connection. A span draws each delay at random, from the test
    // seed.
    void delay_requests(delay_span delay, command_match match = any_command());
    void delay_replies(delay_span delay, command_match match = any_command());

    // Nothing gets through that way any more, not even the end of the connection; pass() delivers it late, as TCP
    // would.
    void black_hole(direction flow, std::size_t connection = every_connection);
    // The same, both ways, for those that come from this address (of IPv4), now and later: a partition with others on
    // this side.
    void black_hole_from(const std::string& host);

    // Resets open connections on both sides; what was under way is lost.
    void cut();
    // Forwards `bytes` more that way, then ends the connection that sent the last of them. One shot.
    void cut_after(std::size_t bytes, direction flow, ending how = ending::reset);

    // Takes away the reply to the next such command, which the server has run. One shot; wait_until_swallowed() waits.
    void swallow_reply(command_match match = any_command(), ending how = ending::reset);
    [[nodiscard]] bool wait_until_swallowed(milliseconds limit);

    // Holds back the next such request (or reply) and what follows it on that connection. A held request goes to the
    // server on let_go() even when its client is gone meanwhile. One shot for each call.
    hold_id hold(command_match match, direction flow = direction::to_server);
    hold_id hold_reply(command_match match) { return hold(std::move(match), direction::to_client); }
    [[nodiscard]] bool wait_until_held(milliseconds limit, hold_id which = every_hold);
    void let_go(hold_id which = every_hold);  // also disarms a hold that met nothing yet
    void cut_held();                          // resets the connection; a held request never reaches the server

    // Replies arrive in pieces of `size` bytes, so that the client reads partially.
    void fragment_replies(std::size_t size = 1, std::chrono::microseconds pause = std::chrono::microseconds{200});
    // Reads at most `size` bytes of a client per pause, so that a large request is written partially.
    void throttle_requests(std::size_t size, std::chrono::microseconds pause = std::chrono::microseconds{200});

    void refuse_connections();  // connect() is refused
    void accept_connections();
    void redirect(address upstream);  // for connections that come from now on

    [[nodiscard]] std::size_t connections_seen() const;
    [[nodiscard]] std::size_t connections_open() const;
    [[nodiscard]] std::vector<seen_command> commands() const;              // in the order of their arrival
    [[nodiscard]] std::size_t commands(const command_match& match) const;  // how many
    void forget_commands();

protected:
    // From the next command on, `reply` replaces the server. New connections receive `greeting` first.
    void reply_with(responder reply, fake_reply greeting = {});

private:
    struct stream;
    struct link;
    struct delay_rule {
        direction flow;
        delay_span span;
        command_match match;
    };
    struct hold_rule {
        hold_id id;
        direction flow;
        command_match match;
        std::size_t connection{0};  // that met it; 0: none yet
    };
    struct byte_limit {
        direction flow;
        std::size_t left;
        ending how;
    };
    struct pace {
        std::size_t size;
        std::chrono::microseconds pause;
    };
    struct fault_set {
        std::vector<delay_rule> delays;
        std::vector<hold_rule> holds;
        std::vector<std::pair<command_match, ending>> swallows;
        std::vector<std::function<bool(const link&, direction)>> black_holes;
        std::deque<byte_limit> limits;  // the first one of each direction is in force
        std::optional<pace> fragments;
        std::optional<pace> throttle;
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
    [[nodiscard]] bool may_read(const stream& lane, direction flow) const;

    address upstream_;
    responder responder_;
    fake_reply greeting_;
    temporary_directory home_;  // of the Unix socket
    const address where_;
    unique_fd listener_{listen_on(where_)};
    std::list<link> connections_;
    fault_set faults_;
    std::vector<seen_command> commands_;
    std::size_t connections_seen_{0};
    hold_id last_hold_{0};
    std::mt19937_64 random_{seed("tcp_proxy")};
    mutable poll_thread thread_;  // the last member: it uses all the others
};

}  // namespace tranca::testing
