// The resource that the locks protect: a server of its own that has nothing to do with Redis.
//
//     fenced_register resource{"/tmp/run/register.sock", "/tmp/run/register.jsonl", fencing_checks::reads_and_writes};
//     register_client mine{"/tmp/run/register.sock"};          // in another process
//     mine.access({.operation = op::access, .lock = "a", .attempt = "17.1", .fence = 5});
//
// It keeps a value and the largest fence for each lock, and for each permit of a semaphore. It refuses smaller fences
// as far as it is configured to check them, and writes each access and what it decided to a history.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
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
    [[nodiscard]] bool serve_one(const testing::unique_fd& client);  // false: it has gone

    history_writer log_;
    fencing_checks checks_;
    testing::unique_fd listener_;
    std::map<std::pair<std::string, std::int64_t>, content> registers_;
    std::vector<testing::unique_fd> clients_;
    std::jthread thread_;
};

class register_client {
public:
    explicit register_client(const std::filesystem::path& socket);

    /// The value after the access. Nothing: refused.
    [[nodiscard]] std::optional<std::int64_t> access(const record& what) const;

private:
    testing::unique_fd socket_;
};

}  // namespace tranca::faults_test
