// A server_process for tests, with its URLs and a connection for commands.
//
//     redis_server server;                                    // or {{.password = "secret"}}
//     connection redis{server.url()};
//     server.freeze();
//
// If the test has failed, the destructor saves the log and prints its path.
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

#include "support/raw_client.hpp"
#include "support/server_process.hpp"

namespace tranca::testing {

class redis_server : public server_process {
public:
    explicit redis_server(options settings = {}) : server_process{std::move(settings)} {}
    ~redis_server();

    // The URLs include the server's password, if it has one.
    [[nodiscard]] std::string url(int database = 0) const;  // redis://127.0.0.1:PORT[/DB]
    [[nodiscard]] std::string url_as(std::string_view user, std::string_view password) const;

    // command() and checked_command() are thread-safe. They share a Unix socket, and reconnect as needed.
    redis_value command(const command_args& words);
    redis_value checked_command(const command_args& words);
    [[nodiscard]] raw_client raw() const;            // Opens a new, authenticated TCP connection.
    std::int64_t foreign_connections();              // Counts the connections that do not belong to a raw_client.
    void set_password(const std::string& password);  // Sets requirepass. An empty string removes the password.
    void clear();                                    // Resumes the server and clears keys, scripts and statistics.

private:
    [[nodiscard]] std::string authority() const;
    void keep_log() const noexcept;

    std::mutex control_mutex_;
    std::optional<raw_client> control_;
};

// Returns one of the servers that all tests in a binary share, after calling clear(). Starts it on first use.
redis_server& empty_server(std::size_t index = 0);

// Returns server arguments that speed up the initial synchronization of a replica.
[[nodiscard]] std::vector<std::string> fast_replication();

}  // namespace tranca::testing
