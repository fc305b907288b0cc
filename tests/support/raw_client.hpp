// raw_client: the test's own direct connection to a server, on top of basic::connection.
//
//     raw_client raw{server.tcp()};
//     raw.set("lock:a", "foreign");
//     EXPECT_EQ(raw.command({"GET", "lock:a"}), "foreign");
//
// A transport error throws raw_error, an error reply is a value; the helpers below `command` throw on both. A
// connection that the server has closed meanwhile is made anew before a command. One thread at a time. Neither SIGPIPE
// nor another signal disturbs it. Named "tranca-test", so that a test can distinguish its own connections from the
// library's.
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

// One reply of Redis as a plain owned value.
//
//     const redis_value value = raw.command({"HGET", "h", "f"});
//     EXPECT_EQ(value, "text");                  // string or status with these bytes
//     EXPECT_TRUE(value.is_error("WRONGTYPE"));  // error whose first word is this
//
// Compares with integers and texts; prints itself in GoogleTest messages.
struct redis_value {
    enum class type { nil, integer, string, status, error, array };

    type kind{type::nil};
    std::int64_t integer{0};
    std::string text;                // of a string, status or error
    std::vector<redis_value> items;  // of an array

    [[nodiscard]] bool is_nil() const { return kind == type::nil; }
    [[nodiscard]] bool is_text() const { return kind == type::string || kind == type::status; }
    [[nodiscard]] bool is_error() const { return kind == type::error; }
    [[nodiscard]] bool is_error(std::string_view first_word) const {
        const std::string_view all{text};
        return is_error() && all.substr(0, all.find(' ')) == first_word;
    }

    // For the text of INFO, CLUSTER INFO and CLIENT LIST.
    [[nodiscard]] std::vector<std::string> lines() const;
    [[nodiscard]] std::string field(std::string_view name) const;  // of the line "name:value"; empty when absent

    [[nodiscard]] std::size_t size() const { return items.size(); }
    [[nodiscard]] const redis_value& operator[](std::size_t index) const { return items.at(index); }

    friend bool operator==(const redis_value& value, std::int64_t number) {
        return value.kind == type::integer && value.integer == number;
    }
    friend bool operator==(const redis_value& value, int number) { return value == std::int64_t{number}; }
    friend bool operator==(const redis_value& value, std::string_view bytes) {
        return value.is_text() && value.text == bytes;
    }
    friend bool operator==(const redis_value& value, const char* bytes) { return value == std::string_view{bytes}; }
    friend std::ostream& operator<<(std::ostream& out, const redis_value& value);
};

using command_text = std::vector<std::string>;

class raw_error : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

struct raw_options {
    std::string password{};
    std::chrono::milliseconds timeout{60'000};
    std::string name{"tranca-test"};  // empty: sends no CLIENT SETNAME
};

class raw_client {
public:
    using options = raw_options;

    explicit raw_client(address server, options settings = {});
    raw_client(raw_client&&) noexcept;
    raw_client& operator=(raw_client&&) noexcept;
    ~raw_client();

    redis_value command(const command_text& words);  // one round trip
    redis_value must(const command_text& words);     // the same; an error reply throws raw_error
    void send(const command_text& words);            // writes only: for commands that block
    redis_value receive();                           // the next reply

    std::optional<std::string> get(std::string_view key);
    void set(std::string_view key, std::string_view value);
    void set(std::string_view key, std::string_view value, std::chrono::milliseconds ttl);
    std::int64_t del(std::string_view key);
    std::int64_t exists(std::string_view key);
    std::int64_t pttl(std::string_view key);                        // -1: no expiry, -2: no key
    std::int64_t expires_at(std::string_view key);                  // in ms of the server's clock; the same codes
    std::vector<std::string> keys(std::string_view pattern = "*");  // sorted
    std::int64_t dbsize();
    void flush();  // FLUSHALL

    std::string info(std::string_view field);      // of any section, empty when absent: info("role")
    std::int64_t calls(std::string_view command);  // of commandstats, in lower case: "set", "client|unblock"
    std::int64_t calls();                          // of all commands together, the test's own included
    std::int64_t connections_received();
    void reset_stats();

    std::int64_t id();  // CLIENT ID

private:
    struct session;  // A basic::connection, hidden so that a change to the basic tier does not recompile every test.

    void reconnect();
    [[nodiscard]] session& open_connection();
    [[noreturn]] void fail(const std::exception& failure);

    address server_;
    options settings_;
    std::unique_ptr<session> connection_;  // Null after a failure.
};

}  // namespace tranca::testing
