#pragma once

// One connection to one Redis server, used by one thread at a time.
//
//     connection redis{endpoint::parse("redis://localhost")};
//     auto value = redis.command(request{"GET", "a"});
//     auto both   = redis.pipeline(request{"GET", "a"}.add("GET", "b"));
//
// Every call ends within its time limit, even if signals arrive or the server hangs, closes, or sends garbage. After a
// transport error or a time-out the connection cannot be used again, so a late reply is never taken for the next one.
// The process gets no SIGPIPE. Each new connection sets account, database and name. In a child after fork() each
// request throws errc::forked, and nothing is sent.
// It tries all addresses of a host within the time limit. If a firewall or load balancer drops the connection, a
// request fails with connection_lost before its time is over, and an idle connection within 15 seconds.
// It does not reconnect: connection_pool does. A name lookup may block for as long as the system's resolver does.
// Not thread-safe.

#include <tranca/detail/net/slot_map.hpp>
#include <tranca/detail/net/stream.hpp>
#include <tranca/detail/protocol/failure.hpp>

struct redisReader;

namespace tranca::detail {

/// Turns bytes into replies. No I/O.
class reply_parser {
public:
    reply_parser();
    void feed(std::string_view bytes);

    /// Empty: more bytes are needed. Throws errc::protocol.
    [[nodiscard]] std::optional<reply> next();
    [[nodiscard]] bool was_push() const noexcept { return was_push_; }
    [[nodiscard]] bool has_bytes() const noexcept;
    [[nodiscard]] std::size_t unfinished_bytes() const noexcept { return unfinished_; }

private:
    std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
    std::size_t unfinished_ = 0;  // fed since the last reply
    bool was_push_ = false;       // the last reply was a RESP3 message, which belongs to no command
};

/// What a server must be. With Sentinel a known master may have become a replica.
enum class server_role { any, master };

/// A connected, authenticated socket that speaks the Redis protocol.
class connection {
public:
    /// Connects, starts TLS, and sends AUTH, SELECT and CLIENT SETNAME as the endpoint asks, in one round trip. For a master
    /// also ROLE, if the account may. Ends after connect_timeout, and by `until`. Throws connect_failed (also if it is no
    /// master), tls_failed, authentication, or the server's error reply. Never in doubt.
    explicit connection(const endpoint& where, clock::time_point until = clock::time_point::max(),
                        server_role expected = server_role::any);

    /// Sends one command and returns its reply; an error reply is returned as such. One round trip.
    /// `deadline`: when to give up; default: command_timeout from now. Throws timeout, connection_lost, protocol;
    /// invalid_argument, before anything is sent, for anything but one command and while replies to a send() are awaited.
    [[nodiscard]] reply exchange(const request& command, std::optional<clock::time_point> deadline = {});

    /// The same, but an error reply is thrown, with the command, its key and the server's text. After NOSCRIPT it sends the script's text.
    reply command(const request& command, std::optional<clock::time_point> deadline = {});

    /// Sends several commands in one write and returns as many replies; error replies are returned. One round trip.
    [[nodiscard]] std::vector<reply> pipeline(const request& commands, std::optional<clock::time_point> deadline = {});

    /// Runs the commands between MULTI and EXEC and returns EXEC's array (nil if a watched key changed). An error reply
    /// anywhere is thrown. One round trip.
    [[nodiscard]] reply transaction(const request& commands, std::optional<clock::time_point> deadline = {});

    /// Sends without waiting for a reply; each command needs a receive() of its own later.
    void send(const request& commands, std::optional<clock::time_point> deadline = {});

    /// The next reply to what was sent.
    [[nodiscard]] reply receive(std::optional<clock::time_point> deadline = {});

    /// The same, but returns nothing at the deadline or when `stop` is raised. The connection stays usable then.
    [[nodiscard]] std::optional<reply> try_receive(clock::time_point deadline, const interrupt* stop = nullptr);

    /// For poll(): the socket, and whether a part of the next reply was read already. No I/O.
    [[nodiscard]] int descriptor() const noexcept { return stream_->descriptor(); }
    [[nodiscard]] bool has_bytes() const noexcept { return parser_.has_bytes(); }

    /// How the server knows this connection, for CLIENT KILL. A number alone may be another connection's after a restart.
    struct identity {
        std::int64_t number = 0;  ///< 0: unknown.
        std::string address{};    ///< Of this end, as the server sees it.
    };

    /// Empty until the driver has stored the reply to CLIENT INFO here. No I/O.
    [[nodiscard]] std::optional<identity>& id() noexcept { return id_; }

    /// The node of a Cluster that the last MOVED or ASK on this connection named. No I/O.
    [[nodiscard]] const std::optional<redirect>& redirected() const noexcept { return redirected_; }

    /// Settings of the current borrower; the pool resets them. Not to be changed while replies are awaited.
    struct settings {
        bool sends_asking = false;         ///< Sends ASKING before each command, and drops its reply.
        bool allows_long_replies = false;  ///< Up to 1 GB instead of 4 MB, which no reply to a lock's command reaches.
        bool is_last_use = false;          ///< The pool closes it afterwards.
    };
    settings mode{};

    /// How many replies to send() are still to come. No I/O.
    [[nodiscard]] std::size_t awaited() const noexcept { return awaited_; }

    /// False for ever after a transport error, a time-out or retire(). No I/O.
    [[nodiscard]] bool usable() const noexcept { return can_receive() && !retired_; }

    /// True after a transport error, a time-out, READONLY, LOADING, MASTERDOWN, DENIED or "max number of clients".
    /// retire() does not set it. No I/O.
    [[nodiscard]] bool failed() const noexcept { return broken_ || refused_; }

    /// True if an idle connection is of no more use: closed by the server, with bytes nobody asked for, or with replies
    /// still to come. Does not wait.
    [[nodiscard]] bool stale() const noexcept;

    /// Makes it unusable: sends nothing more, and the pool closes it.
    void retire() noexcept { retired_ = true; }

    [[nodiscard]] const endpoint& where() const noexcept { return *where_; }

private:
    [[nodiscard]] bool can_receive() const noexcept { return stream_ && !broken_ && !stream_->inherited(); }
    [[nodiscard]] clock::time_point until(std::optional<clock::time_point> deadline) const noexcept;
    [[nodiscard]] std::optional<reply> read_reply(clock::time_point deadline, const interrupt* stop);
    [[nodiscard]] std::optional<reply> closing_message() noexcept;
    void on_error_reply(const reply& received, std::size_t index);
    [[nodiscard]] std::size_t awaited_index() const noexcept;
    [[noreturn]] void fail(const error& why, const std::string& operation, bool in_doubt);
    [[noreturn]] void throw_unusable(const std::string& operation) const;

    std::unique_ptr<const endpoint> where_;  // a pointer, so that a connection is cheap to move
    std::unique_ptr<stream> stream_;
    reply_parser parser_;
    bool broken_ = false;            // further replies cannot be trusted
    bool retired_ = false;           // nothing more may be sent
    bool refused_ = false;           // the server replied that it does not serve us
    bool has_asking_reply_ = false;  // the reply to ASKING was read, but not yet the next one
    std::size_t awaited_ = 0;        // replies
    request last_sent_;              // for error texts
    std::optional<identity> id_;
    std::optional<redirect> redirected_;
};

[[nodiscard]] inline endpoint::address address_of(const endpoint& where) { return {where.host, where.port}; }

/// If `received` is an error reply, throws it as the error of command number `index` in `commands`. No I/O.
void throw_if_error(const reply_view& received, const request& commands, const endpoint& where, std::size_t index = 0);

/// For the library's own tests: called on the thread that uses a connection, before a request is written, after all of it was written, and
/// before a wait for a blocking command. May block.
class exchange_hook {
public:
    /// If it throws, nothing is sent.
    virtual void before_send(connection& redis, const request& commands) = 0;
    virtual void after_send(connection& redis) = 0;
    virtual void before_wait(connection& redis) noexcept = 0;

    /// Do not call this while a connection is in use. nullptr removes the hook.
    static void install(exchange_hook* hook) noexcept { installed_.store(hook, std::memory_order_relaxed); }
    [[nodiscard]] static exchange_hook* installed() noexcept { return installed_.load(std::memory_order_relaxed); }

protected:
    ~exchange_hook() = default;

private:
    static inline constinit std::atomic<exchange_hook*> installed_{nullptr};
};

}  // namespace tranca::detail
