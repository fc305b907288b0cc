// monitor_reader: every command that a server runs, in its order, by MONITOR on a connection of its own.
//
//     monitor_reader monitor{server};
//     EXPECT_EQ(monitor.take_names(), (command_text{"EVALSHA", "GET"}));
//
// All commands that were run before a call are seen, so a test needs no pause. The server reports what scripts call as
// well; it never reports AUTH. For one thread at a time.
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
    std::chrono::microseconds time{0};  // the server's wall clock
    bool is_of_script{false};
    std::vector<std::string> arguments{};  // the name in upper case; bytes that are not printable stay escaped

    [[nodiscard]] const std::string& name() const { return arguments.at(0); }

    friend std::ostream& operator<<(std::ostream& out, const monitored_command& command) {
        return out << ::testing::PrintToString(command.arguments);
    }
};

class monitor_reader {
public:
    explicit monitor_reader(redis_server& server) : marker_{server.raw()}, stream_{server.raw()} {
        stream_.must({"MONITOR"});
    }

    /// The commands since the last call, or since the start. A command of its own proves that all before it were read.
    std::vector<monitored_command> take() {
        const command_text end{"ECHO", "end-of-monitor"};
        marker_.must(end);
        for (std::vector<monitored_command> seen;;) {
            auto next = parse(stream_.receive().text);
            if (next.arguments == end) return seen;
            seen.push_back(std::move(next));
        }
    }

    /// The same, but only the names, and without what scripts called.
    [[nodiscard]] std::vector<std::string> take_names() {
        std::vector<std::string> all;
        for (const auto& command : take())
            if (!command.is_of_script) all.push_back(command.name());
        return all;
    }

private:
    // 1700000000.123456 [0 127.0.0.1:50412] "SET" "a" "b"
    [[nodiscard]] static monitored_command parse(const std::string& line) {
        std::istringstream words{line};
        std::int64_t seconds = 0, micros = 0;
        char dot = 0;
        std::string database, client, word;
        words >> seconds >> dot >> micros >> database >> client;
        monitored_command made{std::chrono::seconds{seconds} + std::chrono::microseconds{micros}, client == "lua]"};
        while (words >> std::quoted(word))
            made.arguments.push_back(word);
        for (char& letter : made.arguments.at(0))
            letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
        return made;
    }

    raw_client marker_;
    raw_client stream_;
};

}  // namespace tranca::testing
