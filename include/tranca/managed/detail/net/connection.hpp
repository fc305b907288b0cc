#pragma once

// A connection to one Redis server, which combines a stream with the hiredis reply parser.
//
//     connection redis{endpoint::parse("redis://localhost")};
//     auto value = redis.command(request{"GET", "a"});
//     auto both = redis.round_trip(request{"GET", "a"}.add("GET", "b"));
//
// The library manages its own sockets because hiredis 0.14 has neither TLS nor a deadline for a whole round trip.
//
// Blocking functions meet their deadline even if signals arrive or the server hangs or sends garbage. After a transport
// error or timeout, round_trip() keeps failing, so that a late reply is never mistaken for that of the next command.
// In a forked child it throws errc::forked without sending anything.
//
// A connection is not thread-safe, and leaves reconnecting to `pipeline`.

#include <vector>

#include <tranca/managed/detail/net/stream.hpp>
#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/protocol/reply_parser.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The role that a new connection requires of its server. With Sentinel, a known master may have become a replica.
enum class server_role { any, master };

/// Reply size limits in bytes, for the application's commands and for the library's own.
inline constexpr std::size_t max_reply_size = 1U << 30, max_lock_reply_size = 4U << 20;

/// A connected, authenticated socket that speaks the Redis protocol.
class connection {
public:
    /// Resolves the host, connects, starts TLS, and sends AUTH, SELECT and CLIENT SETNAME as configured. If a master is
    /// expected, role_of() must not report another role. Gives up after connect_timeout or at `until`.
    /// @throws error with connect_failed (also for a replica), tls_failed, authentication, or the server's error reply.
    ///         The error is never in doubt.
    explicit connection(const endpoint& where, server_role expected = server_role::any,
                        clock::time_point until = clock::time_point::max());

    // The blocking interface, for handshakes and discovery. The deadline defaults to command_timeout from now.

    /// Pipelines the commands and returns one reply for each, including error replies.
    /// Throws timeout, connection_lost or protocol.
    [[nodiscard]] std::vector<owned_reply> round_trip(const request& commands,
                                                      std::optional<clock::time_point> deadline = {});

    /// Like round_trip() for a single command, but throws if the reply is an error.
    owned_reply command(const request& command, std::optional<clock::time_point> deadline = {});

    // The non-blocking interface, for pipelines and subscriptions. After an exception, the connection must be closed.

    /// Appends commands to the output buffer.
    void queue(const request& commands);

    /// Writes as much as the socket accepts, and returns whether the output buffer is now empty.
    [[nodiscard]] bool flush() { return stream_->flush(); }
    [[nodiscard]] bool has_unsent() const noexcept { return stream_->has_unsent(); }

    /// Feeds one read from the socket to the parser. Returns false if no data was available.
    bool read_available() { return read(clock::time_point::min()); }
    [[nodiscard]] std::optional<owned_reply> next_reply() { return parser_.next(); }

    /// Throws errc::protocol if the incomplete next reply already exceeds this size.
    void require_reply_below(std::size_t bytes) const;

    /// Returns whether an idle connection is unusable because it has failed, was closed, or has unexpected input.
    [[nodiscard]] bool is_stale() const noexcept;

    [[nodiscard]] int descriptor() const noexcept { return stream_->descriptor(); }
    [[nodiscard]] const endpoint& where() const noexcept { return *where_; }

    /// When to replace this connection because its credentials are about to expire.
    clock::time_point replace_at = clock::time_point::max();

private:
    bool read(clock::time_point deadline);
    [[nodiscard]] owned_reply await_reply(clock::time_point deadline);
    void read_last_reply(std::vector<owned_reply>& replies);

    std::unique_ptr<const endpoint> where_;  // On the heap, so that a connection is cheap to move.
    std::unique_ptr<stream> stream_;
    std::vector<char> buffer_ = std::vector<char>(32 * 1'024);  // On the heap, because the stack may be small.
    reply_parser parser_;
    bool is_broken_ = false;  // Replies can no longer be matched to commands.
};

[[nodiscard]] inline endpoint::address address_of(const endpoint& where) { return {where.host, where.port}; }

/// Returns the server's role, given its reply to ROLE. If that is an error, sends HELLO, which needs no permission
/// except in the first releases of Redis 6.2. A replica is a "slave" for ROLE and a "replica" for HELLO.
/// @return nothing if the server rejects both commands.
/// @throws error, which is never in doubt.
[[nodiscard]] std::optional<std::string> role_of(connection& redis, const reply_view& role_reply,
                                                 clock::time_point deadline);

/// Returns a hint to append to the error message if the server has never replied.
[[nodiscard]] std::string_view hint_for_no_reply(const endpoint& where, errc reason) noexcept;

/// Returns the first error reply, including those nested in an EXEC reply. The message names the command and its key.
[[nodiscard]] std::optional<error> first_error_in(std::span<const owned_reply> replies, const request& commands,
                                                  const endpoint& where, bool has_application_script = false);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
