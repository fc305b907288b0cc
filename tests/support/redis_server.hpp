// Runs a private redis-server process that listens on a Unix socket and a loopback port.
//
//     redis_server server;                                    // or {{.password = "secret"}}
//     tranca::managed::client redis{server.url()};
//     server.freeze();
//
// The server is ready when the constructor returns. The destructor kills it and removes its directory, but if the test
// has failed, it saves the log and prints the path. The executable is `redis-server` from PATH unless
// TRANCA_TEST_SERVER names another. Persistence is off unless `arguments` enables it.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "support/process.hpp"
#include "support/raw_client.hpp"
#include "support/socket.hpp"
#include "support/temporary_directory.hpp"
#include "support/tls_certificates.hpp"

namespace tranca::testing {

struct redis_server_options {
    std::vector<std::string> arguments{};  // Extra arguments, such as {"--appendonly", "yes"}.
    std::string password{};                // --requirepass
    const tls_certificates* tls{nullptr};  // Opens an additional TLS port. Must outlive the server.
    bool tls_client_certificate{false};    // Requires a client certificate on the TLS port.
};

enum class readiness { serves, replies };  // With `replies`, a server that is still loading counts as ready.

class redis_server {
public:
    using options = redis_server_options;

    explicit redis_server(options settings = {});
    ~redis_server();
    redis_server(const redis_server&) = delete;
    redis_server& operator=(const redis_server&) = delete;

    // The URLs include the server's password, if it has one.
    [[nodiscard]] std::string url(int database = 0) const;  // redis://127.0.0.1:PORT[/DB]
    [[nodiscard]] std::string url_as(std::string_view user, std::string_view password) const;
    [[nodiscard]] std::string unix_url() const;  // unix:///.../redis.sock
    [[nodiscard]] std::string tls_url() const;   // rediss://127.0.0.1:PORT
    [[nodiscard]] std::string ipv6_url() const;  // redis://[::1]:PORT
    [[nodiscard]] address tcp() const { return address::tcp(port_); }
    [[nodiscard]] address unix_socket() const;
    [[nodiscard]] address tls() const { return address::tcp(tls_port_); }
    [[nodiscard]] std::uint16_t port() const { return port_; }
    [[nodiscard]] bool has_ipv6() const;  // Returns false if the machine has no IPv6 loopback address.

    // Process control. start_again() reuses the port and directory, and applies `more` arguments to that run only.
    void freeze() { process_.freeze(); }
    void resume() { process_.resume(); }
    void sigkill() { process_.sigkill(); }
    void start_again(const std::vector<std::string>& more = {}, readiness until = readiness::serves);
    void restart() { sigkill(), start_again(); }
    [[nodiscard]] bool running() { return process_.running(); }
    [[nodiscard]] std::filesystem::path directory() const { return home_.path(); }
    [[nodiscard]] std::string log() const;

    // command() and checked_command() are thread-safe. They share a Unix socket, and reconnect as needed.
    redis_value command(const command_args& words);
    redis_value checked_command(const command_args& words);
    [[nodiscard]] raw_client raw() const;            // Opens a new, authenticated TCP connection.
    std::int64_t foreign_connections();              // Counts the connections that do not belong to a raw_client.
    void set_password(const std::string& password);  // Sets requirepass. An empty string removes the password.
    void clear();                                    // Resumes the server and clears keys, scripts and statistics.

private:
    bool launch(const std::vector<std::string>& more, readiness until);  // Returns false if a port is in use.
    [[nodiscard]] std::vector<std::string> command_line(const std::vector<std::string>& more) const;
    [[nodiscard]] bool ready(readiness until) const;
    [[nodiscard]] std::string authority() const;
    void keep_log() const noexcept;

    options settings_;
    temporary_directory home_;
    std::uint16_t port_{0};
    std::uint16_t tls_port_{0};
    process process_;
    std::mutex control_mutex_;
    std::optional<raw_client> control_;
};

// Returns one of the servers that all tests in a binary share, starting it on first use.
redis_server& shared_server(std::size_t index);

// Returns shared_server(index) after calling clear() on it.
redis_server& empty_server(std::size_t index = 0);

// Returns true if `tests/run --all-primitives` selected every primitive instead of a sample.
[[nodiscard]] bool wants_all_primitives();

// Returns the value of TRANCA_TEST_SERVER, or "redis-server" by default.
[[nodiscard]] std::string chosen_server();

// Returns server arguments that speed up the initial synchronization of a replica.
[[nodiscard]] std::vector<std::string> fast_replication();

}  // namespace tranca::testing
