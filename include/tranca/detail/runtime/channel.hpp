#pragma once

// The connections of the I/O thread, and the requests that wait for them.

#include <deque>
#include <variant>

#include <tranca/detail/runtime/connection_pool.hpp>

namespace tranca::detail {

/// All replies, or why there are none.
using call_result = std::variant<std::vector<reply>, error>;

/// The transport error, or the first reply if that is an error. Later replies are not checked.
[[nodiscard]] std::optional<error> failure_in(const call_result& received);

/// Commands for the server of `slot_key`.
struct submission {
    std::shared_ptr<connection_pool> server;
    std::string slot_key;
    request commands;
    clock::time_point until;
    std::function<void(call_result)> on_result;  ///< Called once, on the I/O thread. Must neither throw nor wait.
    clock::time_point not_before = clock::time_point::min();  ///< When to send it.
    std::uint64_t session = 0;  ///< Of a caller that needs a connection of its own; see io_loop::new_session().
    bool needs_open_connection = false;  ///< See connection_choice::current_or_fail.
    bool may_resend = true;              ///< After MOVED, ASK and NOSCRIPT. False: the caller does that.
    routing route{};
    std::vector<reply> replies{};

    /// Calls `on_result` once. Later replies are dropped.
    void finish(call_result received) noexcept;
};

/// Requests with equal targets share a channel.
struct target {
    target(const std::shared_ptr<connection_pool>& server, std::string_view slot_key)
        : pool(server), node(server->is_cluster() ? server->address_for(slot_key) : endpoint::address{}) {}
    explicit target(const submission& one) : target(one.server, one.slot_key) {
        session = one.session;
        if (one.route.ask) node = *one.route.ask;
        sends_asking = one.route.ask.has_value();
    }

    [[nodiscard]] bool operator==(const target& other) const noexcept {
        const bool is_same_pool = !pool.owner_before(other.pool) && !other.pool.owner_before(pool);
        return session == other.session && is_same_pool && node == other.node && sends_asking == other.sends_asking;
    }

    std::weak_ptr<connection_pool> pool;
    endpoint::address node;  ///< Only in a Cluster.
    std::uint64_t session = 0;
    bool sends_asking = false;
};

/// What an I/O thread shares with the threads that connect for it.
struct io_signals {
    interrupt wake;
    std::atomic<int> connecting_sessions{0};
};

/// Sends the I/O thread's requests to one server, pipelined over a shared connection.
///
/// A request that times out does not affect the others on its connection. Another thread connects, so that a silent
/// server delays no other server.
///
/// For the I/O thread alone.
class channel {
public:
    channel(target to, std::shared_ptr<io_signals> signals) : target_(std::move(to)), signals_(std::move(signals)) {}
    ~channel();

    [[nodiscard]] const target& server() const noexcept { return target_; }
    [[nodiscard]] bool takes_requests(const target& to) const noexcept {
        return !is_closed_to_requests_ && target_ == to;
    }
    [[nodiscard]] bool has_shared_connection() const noexcept {
        return redis_ && !is_closed_to_requests_ && target_.session == 0;
    }

    /// See io_loop::end_session().
    bool end_session() noexcept;

    /// Queues a request. If there is no memory for that, throws and leaves `one` unchanged.
    void add(submission&& one);

    /// Takes over this connection, unless the channel already has one.
    void adopt(connection redis);

    /// Receives, connects and sends without blocking. Moves requests that need another channel to `to_requeue`.
    void serve(clock::time_point now, std::vector<submission>& to_requeue);

    [[nodiscard]] bool is_idle() const noexcept { return waiting_.empty() && sent_.empty() && !connecting_; }
    /// The last attempt to connect failed, and no other one is in progress.
    [[nodiscard]] bool is_out_of_reach() const noexcept {
        return sent_.empty() && !redis_ && !connecting_ && connect_failure_.has_value();
    }
    /// It will not be used again.
    [[nodiscard]] bool can_be_removed() const noexcept {
        return is_idle() && (is_closed_to_requests_ || target_.pool.expired());
    }

    /// The descriptor on which a reply may arrive; -1: none. serve() receives once it is known to be readable.
    [[nodiscard]] int awaited_descriptor() const noexcept;
    void set_readable() noexcept { is_readable_ = true; }
    /// When to call serve() again at the latest.
    [[nodiscard]] clock::time_point next_time(clock::time_point now) const;

private:
    // The result of a connecting thread: a connection or a failure; neither if it only checked the master.
    struct connect_result {
        std::optional<connection> redis;
        std::optional<error> failure;
        std::atomic<bool> is_over = false;
        std::thread thread{};
    };

    [[nodiscard]] std::vector<submission> take_expiring_by(clock::time_point when);
    void receive(std::vector<submission>& to_requeue);
    void expire(clock::time_point now, std::vector<submission>& to_requeue);
    void serve_waiting(clock::time_point now, std::vector<submission>& to_requeue);
    void connect(clock::time_point now);
    void end_connecting(clock::time_point now);
    [[nodiscard]] bool has_room() const noexcept;
    void send(clock::time_point now);
    void close_to_requests(std::vector<submission>& to_requeue);
    void fail(const error& failure);
    [[nodiscard]] bool prepare_resend(submission& one);
    [[nodiscard]] error no_reply_to(const submission& one, effect outcome = effect::none) const noexcept;

    target target_;
    std::shared_ptr<io_signals> signals_;
    std::optional<connection> redis_;
    std::deque<submission> waiting_;
    std::deque<submission> sent_;
    std::size_t pending_bytes_ = 0;
    bool is_readable_ = false;
    bool is_polled_ = true;               // false after bytes that are no reply, until the next request
    bool is_closed_to_requests_ = false;  // takes no more requests: a reply is late, or the server refused one
    std::shared_ptr<connect_result> connecting_;
    clock::time_point retry_at_ = clock::time_point::min();
    unsigned failures_ = 0;
    std::optional<error> connect_failure_;  // of the last attempt
};

}  // namespace tranca::detail
