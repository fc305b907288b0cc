// The resource that the locks protect, implemented as a small server that is independent of Redis.
//
//     fenced_register resource{"/tmp/run/register.sock", "/tmp/run/register.history",
//     fencing_checks::reads_and_writes}; register_client mine{"/tmp/run/register.sock"};          // in another process
//     mine.access({.operation = op::access, .lock = "a", .attempt = "17.1", .fence = 5});
//
// The register stores a value and the largest fencing token for each lock. It rejects smaller tokens on the accesses
// that it is configured to check, and records every decision in the history.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "support/socket.hpp"
#include "verify/faults/history.hpp"

namespace tranca::faults_test {

enum class fencing_checks { off, writes, reads_and_writes };

class fenced_register {
public:
    fenced_register(const std::filesystem::path& socket, const std::filesystem::path& file, fencing_checks checks);

private:
    struct content {
        std::uint64_t fence{0};
        std::int64_t value{0};
    };

    void serve(const std::stop_token& stop);
    [[nodiscard]] bool serve_one(const testing::unique_fd& client);  // returns false if the client has disconnected

    history_writer log_;
    fencing_checks checks_;
    testing::unique_fd listener_;
    std::map<std::string, content> registers_;
    std::vector<testing::unique_fd> clients_;
    std::jthread thread_;
};

class register_client {
public:
    explicit register_client(const std::filesystem::path& socket);

    /// Returns the value after the access, or nullopt if the access was rejected.
    [[nodiscard]] std::optional<std::int64_t> access(const record& what) const;

private:
    testing::unique_fd socket_;
};

}  // namespace tranca::faults_test
