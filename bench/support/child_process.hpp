#pragma once

// A program that the suite starts: a redis-server or a peer. It ends with this object, or when the suite is killed.

#include <sys/types.h>

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace tranca::bench {

class child_process {
public:
    /// Looks the program up in PATH. Its standard input and output are connected to this object.
    explicit child_process(std::vector<std::string> arguments);
    ~child_process();
    child_process(const child_process&) = delete;
    child_process& operator=(const child_process&) = delete;

    [[nodiscard]] pid_t pid() const { return pid_; }

    void write_line(const std::string& line) const;

    /// Blocks until the program has written a line. Empty: it has ended.
    [[nodiscard]] std::optional<std::string> read_line() const;

private:
    pid_t pid_ = -1;
    std::FILE* socket_ = nullptr;
};

}  // namespace tranca::bench
