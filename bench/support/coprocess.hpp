#pragma once

// Runs a redis-server, a peer or the relay as a child process. The child is killed by the destructor and, on Linux,
// when the suite dies.

#include <sys/types.h>

#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace tranca::bench {

class coprocess {
public:
    /// Starts a program from PATH, with its standard input and output connected to this object. Standard error is
    /// redirected to `error_output` unless that is null.
    explicit coprocess(std::vector<std::string> arguments, std::FILE* error_output = nullptr);
    ~coprocess();
    coprocess(const coprocess&) = delete;
    coprocess& operator=(const coprocess&) = delete;

    [[nodiscard]] pid_t pid() const { return pid_; }

    void write_line(const std::string& line) const;

    void set_read_timeout(std::chrono::seconds timeout);

    /// Returns whether a call to read_line() has timed out.
    [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }

    /// Returns the next line of output, or std::nullopt if the program has exited or timed out, or after Ctrl-C.
    [[nodiscard]] std::optional<std::string> read_line();

private:
    pid_t pid_ = -1;
    std::FILE* socket_ = nullptr;
    std::chrono::seconds read_timeout_ = std::chrono::hours{24};
    bool has_timed_out_ = false;
};

}  // namespace tranca::bench
