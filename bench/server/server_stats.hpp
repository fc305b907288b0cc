#pragma once

// The server's counters from INFO. They include the work of all its clients.
//
//     const server_stats before(redis);
//     ...
//     const auto requests = server_stats(redis).requests - before.requests;

#include <cstdint>
#include <string_view>

#include "raw/wire.hpp"

namespace tranca::bench {

struct server_stats {
    std::uint64_t requests = 0;  ///< Read from clients. Commands that arrive together are one.
    std::uint64_t commands = 0;  ///< Executed, with those that scripts call.
    std::uint64_t bytes = 0;     ///< Read from clients.

    /// Asks. One round trip, which is in the next figures.
    explicit server_stats(wire& redis) : server_stats(redis.ask("INFO", "stats").text()) {}

    /// Reads what INFO said.
    explicit server_stats(std::string_view info);
};

}  // namespace tranca::bench
