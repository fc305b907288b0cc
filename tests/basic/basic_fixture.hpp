// The fixture of the basic tier: an empty server, a direct connection, and one through a proxy that can fail.
#pragma once

#include <tranca/basic.hpp>

namespace tranca::testing {

[[nodiscard]] inline basic::connection_options options_for(const address& server,
                                                           milliseconds timeout = generous_timeout) {
    return {.host = server.host, .port = server.port, .unix_socket = server.path, .command_timeout = timeout};
}

/// Connects as an application would, with plain hiredis and no timeout.
[[nodiscard]] inline hiredis::context_ptr plain_context(const address& server) {
    return hiredis::context_ptr{::redisConnect(server.host.c_str(), server.port)};
}

class basic_fixture : public redis_fixture {
protected:
    /// Deletes every key whose remaining TTL is at most `span`.
    void let_expire(milliseconds span = milliseconds::max()) {
        for (const auto& key : raw.keys()) {
            const auto left = raw.pttl(key);
            if (left >= 0 && left <= span.count()) raw.del(key);
        }
    }

    /// Returns the clock of a machine that is `skew` ahead of `wall`.
    [[nodiscard]] basic::wall_clock clock_at(milliseconds skew) const {
        return [this, skew] { return wall + skew; };
    }

    std::chrono::system_clock::time_point wall = std::chrono::system_clock::now();  // Only the test advances it.
    basic::connection redis{options_for(server.tcp())};
    tcp_proxy proxy{server.tcp()};
    basic::connection proxied{options_for(proxy.where())};
};

}  // namespace tranca::testing
