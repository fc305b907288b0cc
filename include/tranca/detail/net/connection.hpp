#pragma once

// One connection to one Redis server: a stream, and the reply parser of hiredis.
//
//     connection redis{endpoint::parse("redis://localhost")};
//     auto value = redis.command(request{"GET", "a"});
//     auto both = redis.round_trip(request{"GET", "a"}.add("GET", "b"));
//
// The sockets are ours, since hiredis 0.14 has no TLS and no time limit for a whole call.
//
// Every call ends within its time limit, even if signals arrive or the server hangs, closes, or sends garbage. After a
// transport error or a timeout round_trip() cannot be used again, so a late reply is never taken for the next one.
// The process gets no SIGPIPE. In a child after fork() round_trip() throws errc::forked, and nothing is sent.
// If a firewall or load balancer drops the connection, a request fails with connection_lost before its time is over,
// and an idle connection within 15 seconds. It does not reconnect: `pipeline` does. Not thread-safe.

#include <vector>

#include <tranca/detail/net/stream.hpp>
#include <tranca/detail/protocol/failure.hpp>

struct redisReader;

namespace tranca::inline v2::detail {

/// Turns bytes into replies. No I/O.
class reply_parser {
public:
    reply_parser();
    void feed(std::string_view bytes);

    /// Empty: more bytes are needed. Skips RESP3 messages, which belong to no command. Throws errc::protocol.
    [[nodiscard]] std::optional<reply> next();
    [[nodiscard]] bool has_bytes() const noexcept;
    [[nodiscard]] std::size_t unfinished_bytes() const noexcept { return unfinished_; }

private:
    std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
    std::size_t unfinished_ = 0;  // fed since the last reply
};

/// Decodes exactly one reply. Throws errc::protocol. No I/O.
[[nodiscard]] reply parse_reply(std::string_view bytes);

/// What a server must be. With Sentinel a known master may have become a replica.
enum class server_role { any, master };

/// In bytes. No reply to a lock's command comes near the second.
inline constexpr std::size_t longest_reply = 1U << 30, longest_lock_reply = 4U << 20;

/// A connected, authenticated socket that speaks the Redis protocol.
class connection {
public:
    /// Looks the host up, connects, starts TLS, and sends AUTH, SELECT and CLIENT SETNAME as the endpoint asks. For a
    /// master it also sends ROLE, if the account may. Ends after connect_timeout, and by `until`. Throws connect_failed
    /// (also if it is no master), tls_failed, authentication, or the server's error reply. Never in doubt.
    explicit connection(const endpoint& where, server_role expected = server_role::any,
                        clock::time_point until = clock::time_point::max());

    // Blocking, for handshakes and for the search for servers. `deadline`: by default command_timeout from now.

    /// Sends commands in one write, and returns as many replies, also error replies. One round trip.
    /// Throws timeout, connection_lost or protocol.
    [[nodiscard]] std::vector<reply> round_trip(const request& commands,
                                                std::optional<clock::time_point> deadline = {});

    /// The same for one command. Throws an error reply, too.
    reply command(const request& command, std::optional<clock::time_point> deadline = {});

    // Without blocking, for a pipeline or a subscription. After an exception, close the connection.

    /// Adds commands to what flush() sends.
    void queue(const request& commands);

    /// Sends what the socket takes. True: nothing is left.
    [[nodiscard]] bool flush() { return stream_->flush(); }
    [[nodiscard]] bool has_unsent() const noexcept { return stream_->has_unsent(); }

    /// Reads a part of what has arrived, for next_reply(). False: nothing had arrived.
    bool read_available() { return read(clock::time_point::min()); }
    [[nodiscard]] std::optional<reply> next_reply() { return parser_.next(); }

    /// Throws errc::protocol if more bytes than these have arrived for the next reply.
    void require_reply_below(std::size_t bytes) const;

    /// For an idle connection: has it failed, has the server closed it, or has it sent something? Does not wait.
    [[nodiscard]] bool is_stale() const noexcept;

    [[nodiscard]] int descriptor() const noexcept { return stream_->descriptor(); }
    [[nodiscard]] const endpoint& where() const noexcept { return *where_; }

    /// When to open another one, because its credentials expire.
    clock::time_point replace_at = clock::time_point::max();

private:
    bool read(clock::time_point deadline);
    [[nodiscard]] reply await_reply(clock::time_point deadline);
    void read_last_reply(std::vector<reply>& replies);

    std::unique_ptr<const endpoint> where_;  // a pointer, so that a connection is cheap to move
    std::unique_ptr<stream> stream_;
    std::vector<char> buffer_ = std::vector<char>(32 * 1'024);  // the caller may run on a small stack
    reply_parser parser_;
    bool is_broken_ = false;  // further replies cannot be trusted
};

[[nodiscard]] inline endpoint::address address_of(const endpoint& where) { return {where.host, where.port}; }

/// What to add to the text of an error if the server has never sent a reply. Pure.
[[nodiscard]] std::string_view cure_for_no_reply(const endpoint& where, errc reason) noexcept;

/// The first error reply, also one inside the reply to EXEC, with its command and key in the text. No I/O.
[[nodiscard]] std::optional<error> first_error_in(std::span<const reply> replies, const request& commands,
                                                  const endpoint& where);

}  // namespace tranca::inline v2::detail
