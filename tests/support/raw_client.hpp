// A direct connection with which a test inspects and modifies a server. It accepts any command.
//
//     raw_client raw{server.tcp()};
//     raw.set("lock:a", "foreign");
//     EXPECT_EQ(raw.command({"GET", "lock:a"}), "foreign");
//
// Transport errors throw raw_error. command() and receive() return error replies as values, whereas checked_command()
// and the convenience functions throw. The client reconnects if the server has closed the connection, and it is
// unaffected by signals, including SIGPIPE. It is not thread-safe. The connection is named "tranca-test" so that tests
// can tell it from the library's connections.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <ostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "support/socket.hpp"

namespace tranca::testing {

// An owning copy of a Redis reply.
//
//     const redis_value value = raw.command({"HGET", "h", "f"});
//     EXPECT_EQ(value, "text");  // Matches a string or a status.
//     EXPECT_TRUE(value.is_error("WRONGTYPE"));  // Matches the first word of an error.
//
// Values can be compared with integers and strings, and GoogleTest can print them.
struct redis_value {
    enum class type { nil, integer, string, status, error, array };

    type kind{type::nil};
    std::int64_t integer{0};
    std::string text;                // The content of a string, status or error.
    std::vector<redis_value> items;  // The elements of an array.

    [[nodiscard]] bool is_nil() const { return kind == type::nil; }
    [[nodiscard]] bool is_string() const { return kind == type::string || kind == type::status; }
    [[nodiscard]] bool is_error() const { return kind == type::error; }
    [[nodiscard]] bool is_error(std::string_view first_word) const {
        const std::string_view all{text};
        return is_error() && all.substr(0, all.find(' ')) == first_word;
    }

    // These parse the output of INFO, CLUSTER INFO and CLIENT LIST.
    [[nodiscard]] std::vector<std::string> lines() const;
    [[nodiscard]] std::string field(std::string_view name) const;  // Returns the value in "name:value", or "".

    [[nodiscard]] std::size_t size() const { return items.size(); }
    [[nodiscard]] const redis_value& operator[](std::size_t index) const { return items.at(index); }

    friend bool operator==(const redis_value& value, std::int64_t number) {
        return value.kind == type::integer && value.integer == number;
    }
    friend bool operator==(const redis_value& value, int number) { return value == std::int64_t{number}; }
    friend bool operator==(const redis_value& value, std::string_view bytes) {
        return value.is_string() && value.text == bytes;
    }
    friend bool operator==(const redis_value& value, const char* bytes) { return value == std::string_view{bytes}; }
    friend std::ostream& operator<<(std::ostream& out, const redis_value& value);
};

using command_args = std::vector<std::string>;

class raw_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

struct raw_options {
    std::string password{};
    std::chrono::milliseconds timeout{60'000};
    std::string name{"tranca-test"};  // If empty, CLIENT SETNAME is not sent.
};

class raw_client {
public:
    using options = raw_options;

    explicit raw_client(address server, options settings = {});
    raw_client(raw_client&&) noexcept;
    raw_client& operator=(raw_client&&) noexcept;
    ~raw_client();

    redis_value command(const command_args& words);          // Sends a command and returns its reply.
    redis_value checked_command(const command_args& words);  // Also throws raw_error on an error reply.
    void send(const command_args& words);                    // Sends a command without waiting for its reply.
    redis_value receive();                                   // Waits for the next reply.

    std::optional<std::string> get(std::string_view key);
    void set(std::string_view key, std::string_view value);
    void set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl);
    std::int64_t del(std::string_view key);
    std::int64_t exists(std::string_view key);
    std::int64_t pttl(std::string_view key);                        // -1 if there is no TTL, -2 if there is no key.
    std::vector<std::string> keys(std::string_view pattern = "*");  // The result is sorted.
    void flush();                                                   // FLUSHALL

    std::string info(std::string_view field);      // Returns a field of INFO ALL, or "" if it is absent.
    std::int64_t calls(std::string_view command);  // Takes a name from INFO COMMANDSTATS, such as "client|unblock".

private:
    class session;

    void reconnect();
    void reconnect_if_needed();
    [[noreturn]] void fail(const std::exception& failure);

    address server_;
    options settings_;
    std::unique_ptr<session> connection_;  // Null after a failure.
};

}  // namespace tranca::testing
