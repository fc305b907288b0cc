// A fake Redis server whose replies are scripted by the test.
//
//     fake_server server{always_error("LOADING the dataset")};
//     connection redis{server.url()};
//     EXPECT_LE(server.commands(named("EVAL")), 2u);
//
// The responder runs in the server's thread, one command at a time.
#pragma once

#include "support/tcp_proxy.hpp"

namespace tranca::testing {

class fake_server : private tcp_proxy {
public:
    explicit fake_server(responder reply) : tcp_proxy{address{}} { reply_with(std::move(reply)); }

    using tcp_proxy::commands;
    using tcp_proxy::connections_open;
    using tcp_proxy::connections_seen;
    using tcp_proxy::reply_with;
    using tcp_proxy::reset_connections;
    using tcp_proxy::url;
    using tcp_proxy::where;
};

/// What a load balancer may answer while Redis is away.
inline const std::string http_503 = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n";

[[nodiscard]] inline responder always(std::string bytes, ending then = ending::keep_open) {
    return [bytes = std::move(bytes), then](const seen_command&) { return fake_reply{bytes, then}; };
}

[[nodiscard]] inline responder always_error(const std::string& text) { return always("-" + text + "\r\n"); }

}  // namespace tranca::testing
