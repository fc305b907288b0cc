#pragma once

// A program that the suite starts: a redis-server or a peer. It ends with this object, or when the suite is killed.

#include <sys/types.h>

#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace tranca::bench {

class child_process {
public:
    /// Looks the program up in PATH. Its standard input and output are connected to this object.
    /// Its standard error goes to `error_output` if that is given.
    explicit child_process(std::vector<std::string> arguments, std::FILE* error_output = nullptr);
    ~child_process();
    child_process(const child_process&) = delete;
    child_process& operator=(const child_process&) = delete;

    [[nodiscard]] pid_t pid() const { return pid_; }

    void write_line(const std::string& line) const;

    void set_read_timeout(std::chrono::seconds timeout);

    /// Returns whether the last read_line() has failed because of that timeout.
    [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }

    /// Returns the next line of output, or nothing if the program has ended or timed out, or after Ctrl-C.
    [[nodiscard]] std::optional<std::string> read_line();

private:
    pid_t pid_ = -1;
    std::FILE* socket_ = nullptr;
    std::chrono::seconds read_timeout_ = std::chrono::hours{24};
    bool has_timed_out_ = false;
};

}  // namespace tranca::bench
