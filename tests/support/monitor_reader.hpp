// Uses MONITOR on a separate connection to record the commands that a server executes, in order.
//
//     monitor_reader monitor{server};
//     EXPECT_EQ(monitor.take().at(0).name(), "EVAL");
//
// A call sees every command that was executed before it, so tests do not need to sleep. The output includes commands
// that scripts call, but tests should not rely on seeing AUTH. This class is not thread-safe.
#pragma once

#include <cctype>
#include <chrono>
#include <cstddef>
#include <iomanip>
#include <sstream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "support/raw_client.hpp"
#include "support/redis_server.hpp"

namespace tranca::testing {

struct monitored_command {
    std::chrono::microseconds time{0};  // Read from the server's wall clock.
    bool is_from_script{false};
    std::vector<std::string> arguments{};  // The command name is in uppercase. Hex escapes are not decoded.

    [[nodiscard]] const std::string& name() const { return arguments.at(0); }

    friend std::ostream& operator<<(std::ostream& out, const monitored_command& command) {
        return out << ::testing::PrintToString(command.arguments);
    }
};

class monitor_reader {
public:
    explicit monitor_reader(redis_server& server) : marker_{server.raw()}, stream_{server.raw()} {
        stream_.checked_command({"MONITOR"});
    }

    /// Returns the commands since the previous call or since construction. An ECHO marks where to stop reading.
    std::vector<monitored_command> take() {
        const command_args end{"ECHO", "end-of-monitor"};
        marker_.checked_command(end);
        for (std::vector<monitored_command> seen;;) {
            auto next = parse(stream_.receive().text);
            if (next.arguments == end) return seen;
            seen.push_back(std::move(next));
        }
    }

private:
    // 1700000000.123456 [0 127.0.0.1:50412] "SET" "a" "b"
    [[nodiscard]] static monitored_command parse(const std::string& line) {
        std::istringstream words{line};
        std::int64_t seconds = 0, micros = 0;
        char dot = 0;
        std::string database, client, word;
        words >> seconds >> dot >> micros >> database >> client;
        monitored_command parsed{std::chrono::seconds{seconds} + std::chrono::microseconds{micros}, client == "lua]"};
        while (words >> std::quoted(word))
            parsed.arguments.push_back(word);
        for (char& letter : parsed.arguments.at(0))
            letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
        return parsed;
    }

    raw_client marker_;
    raw_client stream_;
};

}  // namespace tranca::testing
