#pragma once

// Simulates network latency: a TCP proxy that delays the data in both directions.
//
//     const delaying_proxy network(redis.over_tcp(), 500us);
//     wire far(network.where());                    // each reply takes 1 ms more than over the loopback
//
// What is measured through it has a known distance to the server, whatever the machine's own loopback costs. Promises:
// bytes keep their order and none is lost; each piece leaves `one_way_delay` after it came, however many follow it; a
// connection that ends is ended on the other side, after the same delay. One process of its own, ended with the object.
// The delay is never shorter than the time that this process needs to wake up. That time is included both in a bare
// round trip and in a lock operation.

#include <chrono>
#include <cstdint>
#include <optional>

#include <tranca/client.hpp>

#include "process/child.hpp"

namespace tranca::bench {

class delaying_proxy {
public:
    /// Listens on a free loopback port. Throws std::system_error.
    delaying_proxy(const endpoint& server, std::chrono::microseconds one_way_delay);

    /// The same server, reached over the proxy.
    [[nodiscard]] const endpoint& where() const noexcept { return where_; }
    [[nodiscard]] pid_t pid() const noexcept { return process_->pid(); }

private:
    endpoint where_;
    std::optional<child> process_;
};

}  // namespace tranca::bench
