#pragma once

// The connections of a client. Its primitives and guards share them.
//
//     auto redis = pool->borrow();            // nobody else has this connection until `redis` goes out of scope
//     redis->command(tranca::request{"PING"});
//
// - Connections are opened when needed, without a limit: each thread inside the library may use one.
// - For each server it keeps `max_idle_connections` idle connections. It closes others a second after their last use.
// - It does not reuse a connection that has failed, was closed, was idle for `max_idle_time`, or leads to a demoted server.
// - With Sentinel and in a Cluster, `router` finds the server. A failure makes it search again.
// - After fork() the child starts with an empty pool. Thread-safe.

#include <utility>

#include <tranca/detail/net/connection.hpp>

namespace tranca::detail {

class io_loop;
class queue_registry;

/// How the next request of an operation gets its connection.
struct routing {
    std::optional<endpoint::address> ask{};              ///< The Cluster node that ASK named, if any.
    unsigned redirects = 0;                              ///< In a row.
    clock::time_point until = clock::time_point::max();  ///< Limits finding the server and connecting.
    bool may_use_cached_error = false;  ///< If another caller has just failed to connect, take its error.
};

/// May a command be sent again when its reply was lost?
enum class resend { safe, unsafe };

/// See the top of this file. Made by `client`; shared by its primitives and guards, which may outlive it.
class connection_pool {
public:
    /// Throws errc::invalid_argument for a bad endpoint. No I/O.
    connection_pool(endpoint where, client_options options);
    ~connection_pool();

    /// Returns its connection to the pool at the end.
    class borrowed {
    public:
        /// `taken_at`: when the connection left the idle list; empty for a new connection.
        borrowed(connection_pool& owner, connection redis, std::optional<clock::time_point> taken_at = {}) noexcept
            : owner_(&owner), redis_(std::move(redis)), taken_at_(taken_at) {}
        borrowed(borrowed&& other) noexcept
            : owner_(std::exchange(other.owner_, nullptr)),
              redis_(std::move(other.redis_)),
              taken_at_(other.taken_at_) {}
        ~borrowed() {
            if (owner_ != nullptr) owner_->give_back(std::move(redis_), taken_at_);
        }

        connection& operator*() noexcept { return redis_; }
        connection* operator->() noexcept { return &redis_; }

        /// Takes it out of the pool.
        [[nodiscard]] connection take() && noexcept {
            owner_ = nullptr;
            return std::move(redis_);
        }

        /// True if it was idle: the server may have closed it meanwhile.
        [[nodiscard]] bool was_idle() const noexcept { return taken_at_.has_value(); }

    private:
        connection_pool* owner_;
        connection redis_;
        std::optional<clock::time_point> taken_at_;
    };

    /// An idle connection, or else a new one, which costs a connect and a handshake. In a Cluster: to the node of
    /// `slot_key`, or to the one that ASK named. Finding the server and connecting end by `route.until`.
    [[nodiscard]] borrowed borrow(std::string_view slot_key = {}, const routing& route = {});

    /// Takes out an idle connection to the server of this key. Empty: there is none. No I/O.
    [[nodiscard]] std::optional<connection> take_idle(std::string_view slot_key);

    [[nodiscard]] borrowed borrow_from(const endpoint::address& server, const routing& route = {});

    /// Call this when a server fails. Marks it suspect, and closes its connections that were idle at `idle_since`. No I/O.
    void suspect(const endpoint& server, clock::time_point idle_since = clock::now()) noexcept;

    /// With Sentinel: is the regular check of the master due? The next borrow() does it. No I/O.
    [[nodiscard]] bool is_check_due() const noexcept;

    /// Can a kept connection still be used? False if it is stale, or no longer leads to the master (Sentinel) or to the
    /// node of `slot_key` (Cluster, unless ASK named its node). Searches first if the server is suspect or due for a check.
    [[nodiscard]] bool can_reuse(const connection& redis, std::string_view slot_key, clock::time_point until) noexcept;

    /// Runs `use(connection)` on a borrowed connection. With `until`, retries temporary failures until then.
    /// Without it, retries once if an idle connection was dead, and retries TRYAGAIN and CLUSTERDOWN for command_timeout.
    /// Nothing that may have been executed is repeated unless a resend is safe. In a Cluster: uses the node of `slot_key`, and
    /// follows redirects. An error is in doubt if any run is.
    template <class Use>
    auto with_connection(resend again, std::string_view slot_key, Use&& use,
                         clock::time_point until = clock::time_point::min()) {
        retry_state retry{again, {.deadline = until, .max_doublings = 0}};
        if (clock::now() < until) retry.route.until = until;
        for (;;) {
            std::optional<borrowed> redis;
            try {
                redis.emplace(borrow(slot_key, retry.route));
                return use(**redis);
            } catch (const error& failure) {
                prepare_retry(retry, redis, failure);
            }
        }
    }

    /// In a Cluster: applies a MOVED or ASK in a reply of `node`. True: retry at the new node. Throws try_again after
    /// too many redirects. No I/O.
    [[nodiscard]] bool follow_redirect(routing& route, const endpoint& node, const reply_view& received);

    /// Requested when the client is destroyed: waits end.
    [[nodiscard]] const std::stop_token& closing() const;

    /// Ends waits, closes idle connections, and waits for background releases: the process may end next. Guards can still release.
    void close() noexcept;

    /// Reports an event to the sink and the handler in the client_options.
    void report(event::kind what, const key& name, std::string_view detail = {}, std::chrono::nanoseconds elapsed = {},
                clock::time_point since = {}) const noexcept;

    /// True if the client has an event sink, which also gets successes.
    [[nodiscard]] bool has_sink() const noexcept { return options_.sink != nullptr; }

    /// Where its servers are, and the settings of its connections.
    [[nodiscard]] const endpoint& where() const noexcept { return where_; }

    /// The last known server of this key. Without a host: not known yet. No I/O.
    [[nodiscard]] endpoint::address address_for(std::string_view slot_key) const;
    [[nodiscard]] endpoint server(std::string_view slot_key) const { return where_.at(address_for(slot_key)); }

    /// Does it ask sentinels where the server is?
    [[nodiscard]] bool asks_sentinels() const noexcept { return where_.servers == endpoint::deployment::sentinel; }

    /// Is it a Cluster? Then an operation should name its key.
    [[nodiscard]] bool is_cluster() const noexcept { return where_.servers == endpoint::deployment::cluster; }

    /// May another server replace one that is silent?
    [[nodiscard]] bool fails_over() const noexcept { return asks_sentinels() || is_cluster(); }

    /// The nodes of a Cluster that serve slots. Up to a round trip.
    [[nodiscard]] std::vector<endpoint::address> masters();

    /// True once a server has replied: then the address is right, and a later failure may be temporary.
    [[nodiscard]] bool was_reached() const noexcept { return replied_at_.load() != clock::time_point{}; }

    /// True if a connection has failed, or a request got no reply, since the server's last reply. No I/O.
    [[nodiscard]] bool is_silent() const noexcept { return failed_at_.load() > replied_at_.load(); }

    /// A request sent at `sent` got no reply. Ignored if the server has replied to any request since.
    void remember_silence(clock::time_point sent) noexcept {
        if (replied_at_.load() < sent) failed_at_ = clock::now();
    }
    void remember_reached() noexcept { replied_at_.store(clock::now(), std::memory_order_relaxed); }

    /// The client's I/O thread and local queues in this process.
    [[nodiscard]] io_loop& io() const;
    [[nodiscard]] queue_registry& queues() const;

    /// Returns a connection that was taken out. `taken_at`: when it was taken from the idle ones.
    void give_back(connection redis, std::optional<clock::time_point> taken_at = {}) noexcept;
    void drop_idle() noexcept;

    /// Has the account passed the rights check number `index` (0..63) at this server? See has_rights().
    [[nodiscard]] bool rights_checked(unsigned index, const endpoint& server) const;
    void set_rights_checked(unsigned index, const endpoint& server);

private:
    struct state;

    [[nodiscard]] state& current_state() const;
    [[nodiscard]] unsigned slot_of(std::string_view slot_key) const noexcept;

    /// The retry state of one call of with_connection().
    struct retry_state {
        resend again;
        retry_policy policy;
        routing route{};
        clock::time_point begun = clock::now();
        bool in_doubt = false;

        [[nodiscard]] bool has_retry_deadline() const noexcept { return policy.deadline != clock::time_point::min(); }
    };

    /// Returns when it is time for the next run. Throws `failure` if there is none.
    void prepare_retry(retry_state& retry, std::optional<borrowed>& used, error failure);
    void on_cluster_change(retry_state& retry, errc reason, bool is_from_node);
    [[nodiscard]] bool apply_redirect(routing& route, const std::optional<redirect>& elsewhere);
    [[nodiscard]] connection connect(const endpoint::address& server, const routing& route);

    endpoint where_;
    client_options options_;
    std::atomic<clock::time_point> replied_at_{clock::time_point{}};  // time_point{}: never
    std::atomic<clock::time_point> failed_at_{clock::time_point{}};
    per_process<state> state_;
};

}  // namespace tranca::detail
