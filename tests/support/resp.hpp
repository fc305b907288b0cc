// A minimal parser for the Redis protocol (RESP) that finds message boundaries and splits commands into arguments.
//
//     frame_length("+OK\r\n:1\r\n");                              // 5
//     frame_length("$5\r\nab");  // incomplete
//     command_words("*1\r\n$4\r\nPING\r\n");                      // {"PING"}
//
// The parser supports RESP2, RESP3 and inline commands. The length of malformed input is `invalid_resp`.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tranca::testing {

inline constexpr std::size_t incomplete = 0;
inline constexpr std::size_t invalid_resp = static_cast<std::size_t>(-1);

[[nodiscard]] std::size_t frame_length(std::string_view bytes);    // Measures the first RESP message.
[[nodiscard]] std::size_t request_length(std::string_view bytes);  // Also accepts an inline command.
[[nodiscard]] std::vector<std::string> command_words(std::string_view request);

// A command that a tcp_proxy or fake_server has received.
struct seen_command {
    std::size_t connection{0};           // Connections are numbered from 1 in the order of their arrival.
    std::vector<std::string> arguments;  // Empty for a message that belongs to no command, such as a push.

    [[nodiscard]] std::string text() const;  // Joins the arguments with spaces.
};

// A predicate that selects commands. It runs on the proxy's thread, so it must not call the proxy.
//
//     proxy.hold("PEXPIRE");                     // Equivalent to named("PEXPIRE").
//     proxy.hold(nth(2, named("SET|EVAL")));  // Selects the second match from now on.
class command_match {
public:
    command_match(const char* name);                                   // NOLINT: implicit by design
    command_match(std::function<bool(const seen_command&)> predicate)  // NOLINT: implicit by design
        : predicate_{std::move(predicate)} {}

    [[nodiscard]] bool operator()(const seen_command& command) const { return predicate_(command); }

private:
    std::function<bool(const seen_command&)> predicate_;
};

[[nodiscard]] command_match any_command();
[[nodiscard]] command_match named(const std::string& regex);               // Matches the whole name, ignoring case.
[[nodiscard]] command_match matching_regex(const std::string& regex);      // Searches the name and the arguments.
[[nodiscard]] command_match nth(std::size_t number, command_match match);  // Selects one match, counting from 1.

}  // namespace tranca::testing
