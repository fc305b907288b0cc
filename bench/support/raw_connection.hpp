#pragma once

// Raw hiredis for the baselines, without the timeouts and SIGPIPE protection of connection. The raw_client of the
// tests would flatter tranca, because it makes additional system calls for each command and copies every reply.
//
//     raw_connection redis{where};
//     redis.send({"SET", "a", "1"});                  // pipelined with the next command
//     const auto value = redis.call({"GET", "a"});    // returns the last reply
//
// Failures and error replies throw std::runtime_error. The class is not thread-safe and does not support TLS.

#include <hiredis/hiredis.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/options.hpp>
#include <tranca/reply.hpp>

namespace tranca::bench {

/// Returns host:port or the path of the Unix socket, which is safe to print because it omits the login.
[[nodiscard]] std::string address_of(const connection_options& server);

class raw_connection {
public:
    using command = std::vector<std::string_view>;

    /// Connects, authenticates and selects the database.
    explicit raw_connection(const connection_options& where);

    /// Appends a command to the output buffer.
    void send(const command& arguments);

    /// Writes the output buffer to the socket.
    void flush();

    /// Waits for the next reply and returns it.
    reply receive();

    /// Sends a command, reads all outstanding replies, and returns the last one. Takes one round trip.
    reply call(const command& arguments);

    /// Loads a Lua script, and returns its hash for EVALSHA.
    [[nodiscard]] std::string load(std::string_view script);

    /// Returns whether the server has closed this connection, which must be idle. Sends nothing.
    [[nodiscard]] bool is_closed() const;

private:
    [[noreturn]] void throw_failure() const;

    std::string address_;  // Used in error messages.
    std::unique_ptr<redisContext, void (*)(redisContext*)> context_;
    int outstanding_ = 0;
    // The arguments of send() in the form that hiredis takes. They are members so that their memory is reused.
    std::vector<const char*> starts_;
    std::vector<std::size_t> sizes_;
};

}  // namespace tranca::bench
