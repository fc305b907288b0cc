// resp: where one message of the Redis protocol ends, and what a command says.
//
//     frame_length("+OK\r\n:1\r\n");                              // 5
//     frame_length("$5\r\nab");                                   // 0: not complete
//     command_words("*1\r\n$4\r\nPING\r\n");                      // {"PING"}
//
// Knows RESP2, RESP3 and inline commands. Bytes that cannot be RESP make frame_length return `no_resp`.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tranca::testing {

inline constexpr std::size_t incomplete = 0;
inline constexpr std::size_t no_resp = static_cast<std::size_t>(-1);

[[nodiscard]] std::size_t frame_length(std::string_view bytes);    // of a reply or a command in an array
[[nodiscard]] std::size_t request_length(std::string_view bytes);  // the same, and inline commands
[[nodiscard]] std::vector<std::string> command_words(std::string_view request);

// Which command of which connection a proxy or a fake server means.
//
//     proxy.hold(named("PEXPIRE"));                        // by name; "PEXPIRE" alone converts
//     proxy.hold(nth(2, named("SET|EVALSHA")));            // the second of them, counted from now on
struct seen_command {
    std::size_t connection{0};           // 1: the first that was accepted
    std::vector<std::string> arguments;  // empty: a message that is no reply to a command

    [[nodiscard]] std::string text() const;  // arguments with blanks between
};

class command_match {
public:
    command_match(const char* name);  // NOLINT: named(name)
    command_match(
        std::function<bool(const seen_command&)> predicate)  // NOLINT: runs in the proxy's thread; must not call it
        : predicate_{std::move(predicate)} {}

    [[nodiscard]] bool operator()(const seen_command& command) const { return predicate_(command); }

private:
    std::function<bool(const seen_command&)> predicate_;
};

[[nodiscard]] command_match any_command();
[[nodiscard]] command_match named(const std::string& regex);               // whole name, any case: "SET", "EVAL(SHA)?"
[[nodiscard]] command_match text_like(const std::string& regex);           // anywhere in the command with its arguments
[[nodiscard]] command_match nth(std::size_t number, command_match match);  // only the number-th match, counted from 1

}  // namespace tranca::testing
