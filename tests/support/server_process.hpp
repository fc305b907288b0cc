// Runs a private redis-server that listens on a Unix socket and a loopback port, for the tests and the benchmarks.
//
// The server is ready when the constructor returns, and the destructor kills it and removes its directory. The
// executable is `redis-server` from PATH unless TRANCA_TEST_SERVER names another. Persistence is off unless `arguments`
// enables it.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "support/process.hpp"
#include "support/socket.hpp"
#include "support/temporary_directory.hpp"
#include "support/tls_certificates.hpp"

namespace tranca::testing {

struct redis_server_options {
    std::vector<std::string> arguments{};  // Extra arguments, such as {"--appendonly", "yes"}.
    std::string password{};                // --requirepass
    const tls_certificates* tls{nullptr};  // Opens an additional TLS port. Must outlive the server.
    bool tls_client_certificate{false};    // Requires a client certificate on the TLS port.
    bool has_config_file{false};           // Lets CONFIG REWRITE keep settings across a restart.
};

class server_process {
public:
    using options = redis_server_options;

    explicit server_process(options settings = {});

    [[nodiscard]] address tcp() const { return address::tcp(port_); }
    [[nodiscard]] address unix_socket() const;
    [[nodiscard]] address tls() const { return address::tcp(tls_port_); }
    [[nodiscard]] std::uint16_t port() const { return port_; }
    [[nodiscard]] bool has_ipv6() const;  // Returns false if the machine has no IPv6 loopback address.

    // Process control. start_again() reuses the port and directory.
    void freeze() { process_.freeze(); }
    void resume() { process_.resume(); }
    void sigkill() { process_.sigkill(); }
    void shut_down() { process_.terminate(); }
    void start_again();
    void restart() { sigkill(), start_again(); }
    [[nodiscard]] bool running() { return process_.running(); }
    [[nodiscard]] std::filesystem::path directory() const { return home_.path(); }
    [[nodiscard]] std::string log() const;
    [[nodiscard]] pid_t pid() const { return process_.pid(); }

protected:
    options settings_;

private:
    bool launch();  // Returns false if a port is in use.
    [[nodiscard]] std::vector<std::string> command_line() const;
    [[nodiscard]] bool ready() const;

    temporary_directory home_;
    std::uint16_t port_{0};
    std::uint16_t tls_port_{0};
    process process_;
};

// Returns the value of TRANCA_TEST_SERVER, or "redis-server" by default.
[[nodiscard]] std::string chosen_server();

}  // namespace tranca::testing
