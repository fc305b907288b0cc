#pragma once

// Exchanges lines of text with a child process, which is a peer or the relay. The destructor kills its process group.

#include <sys/types.h>

#include <chrono>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "support/process.hpp"

namespace tranca::bench {

class coprocess {
public:
    /// Starts a program from PATH, with its standard input and output connected to this object. Standard error is
    /// appended to `error_output` unless that is empty.
    explicit coprocess(const std::vector<std::string>& arguments, const std::filesystem::path& error_output = {});
    ~coprocess();
    coprocess(const coprocess&) = delete;
    coprocess& operator=(const coprocess&) = delete;

    [[nodiscard]] pid_t pid() const { return process_.pid(); }

    void write_line(const std::string& line) const;

    void set_read_timeout(std::chrono::seconds timeout);

    /// Returns whether a call to read_line() has timed out.
    [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }

    /// Returns the next line of output, or std::nullopt if the program has exited or timed out, or after Ctrl-C.
    [[nodiscard]] std::optional<std::string> read_line();

private:
    testing::process process_;
    std::FILE* socket_ = nullptr;
    std::chrono::seconds read_timeout_ = std::chrono::hours{24};
    bool has_timed_out_ = false;
};

}  // namespace tranca::bench
