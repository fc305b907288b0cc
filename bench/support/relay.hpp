#pragma once

// A TCP proxy that simulates network latency without root privileges, by delaying all data from the server by 1 ms.
// The tcp_proxy of the tests would distort the results, because it parses and records every command.

#include <string_view>

#include <tranca/options.hpp>

#include "support/coprocess.hpp"

namespace tranca::bench {

/// The option that starts this program as the relay. A separate process keeps its CPU time apart from the client's.
inline constexpr std::string_view relay_option = "--relay";

/// The path of this program, which main() sets.
inline std::string program_path;

class relay {
public:
    /// Starts a relay to `server`, and throws std::runtime_error on failure.
    explicit relay(const connection_options& server);

    /// Returns the options that reach the server through the relay.
    [[nodiscard]] const connection_options& where() const { return where_; }

private:
    coprocess process_{{program_path, std::string{relay_option}}};
    connection_options where_;
};

/// The entry point of the relay process.
[[noreturn]] void run_relay();

}  // namespace tranca::bench
