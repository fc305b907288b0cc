#pragma once

// Receives the notices by which a release tells a waiter that it holds the lock.
//
//     notices::listener listener{all, owner, waker};       // before the request that writes the ticket
//     auto channel = all.channel_of(server);               // for the ticket; empty: the waiter must poll
//     if (listener.has_notice()) use(listener.take());
//
// A client has one subscription for each server on which it waits, and each has a channel of its own. A channel is
// used only after a test notice has arrived on it. When a subscription starts or ends, all waiters ask again.
// If a notice is missed, the subscription is tested again, and replaced if that fails.
//
// In a Cluster a channel ends in "@<id of its node>", since only that node can see its subscriber.
//
// Thread-safe.

#include <map>
#include <unordered_map>

#include <tranca/detail/net/call.hpp>
#include <tranca/detail/net/connector.hpp>
#include <tranca/detail/net/replacement.hpp>
#include <tranca/detail/protocol/notice.hpp>

namespace tranca::inline v2::detail {

class notices {
public:
    /// `wake_poller` is raised when prepare() has work.
    notices(std::shared_ptr<connector> opener, std::shared_ptr<interrupt> wake_poller)
        : connector_(std::move(opener)), wake_poller_(std::move(wake_poller)) {}

    /// Receives the notices for one token while it exists.
    class listener {
    public:
        /// `owner` and `to_wake` must outlive it.
        listener(notices& source, const token& owner, waker& to_wake);
        listener(const listener&) = delete;
        ~listener();

        [[nodiscard]] bool has_notice() const noexcept { return has_notice_; }

        /// Returns the latest notice, and forgets it. Null: there is none, or the subscription has changed.
        std::unique_ptr<notice> take() noexcept;

    private:
        friend class notices;

        notices& source_;
        const token& owner_;
        waker& to_wake_;
        std::unique_ptr<notice> latest_;
        std::atomic<bool> has_notice_ = false;
    };

    /// The channel for a ticket on this server. Empty: notices do not work there, or not yet.
    [[nodiscard]] std::string channel_of(const endpoint::address& server) const;

    /// A server has refused a waiter, and said whether it sees the subscription to `channel`. Subscribes if necessary.
    void on_lock_refused(const endpoint::address& server, std::string_view channel, bool is_seen);

    /// A waiter has found its grant by asking, although it expected a notice. Tests the subscription.
    void on_notice_missed(const endpoint::address& server);

    [[nodiscard]] bool has_listeners() const noexcept { return listener_count_ > 0; }

    // For the thread that polls the transport.

    /// Adds one entry for each subscription, and the calls that publish test notices. Returns when to call it again.
    [[nodiscard]] clock::time_point prepare(clock::time_point now, std::vector<os::poll_entry>& entries,
                                            call_list& to_send);

    /// Reads the subscriptions that poll() has found readable. Returns how many of the entries were its own.
    [[nodiscard]] std::ptrdiff_t receive(std::span<const os::poll_entry> entries) noexcept;

    /// Stops reading from the former masters, and makes all waiters repeat their requests. Call it before prepare().
    void on_masters_replaced(std::span<const endpoint::address> former, clock::time_point now) noexcept;

    void unsubscribe_all() noexcept;

private:
    struct subscribed_connection {
        connection redis;
        std::string channel;
    };

    struct subscription {
        std::string channel;
        std::optional<background_task<subscribed_connection>> connecting{};
        std::optional<connection> redis{};
        replacement successor{};
        bool is_wanted = false;  // a waiter has asked for a new one
        bool works = false;      // the first test notice has arrived
        bool needs_test = false;
        clock::time_point test_ends_at = clock::time_point::max();  // max(): no test is under way
        unsigned attempts = 0;                                      // since the server has last seen it
        clock::time_point next_attempt_at{};
    };

    [[nodiscard]] static subscribed_connection open_subscription(connector& opener, const endpoint::address& server);
    void subscribe(const endpoint::address& server, subscription& state, clock::time_point now);
    static void take_connection(subscription& state, clock::time_point now);
    void start_test(const endpoint::address& server, subscription& state, clock::time_point now, call_list& to_send);
    void replace_if_due(const endpoint::address& server, subscription& state, clock::time_point now);
    void read(subscription& state);
    void deliver(std::string_view message);
    static void notify(listener& target, std::unique_ptr<notice> received) noexcept;
    void end(subscription& state) noexcept;
    void make_all_ask_again() noexcept;

    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> wake_poller_;

    mutable std::mutex mutex_;  // guards all below, and the notices of the listeners
    std::map<endpoint::address, subscription> subscriptions_;
    std::optional<connection> lingering_;  // see on_masters_replaced()
    clock::time_point lingers_until_{};
    std::unordered_map<std::string_view, listener*> listeners_;  // by the text of their tokens
    std::atomic<std::size_t> listener_count_ = 0;
    std::atomic<bool> has_been_used_ = false;  // a waiter has asked for a subscription
};

}  // namespace tranca::inline v2::detail
