#pragma once

// Receives the Pub/Sub notifications that tell a waiter that it has been granted the lock.
//
//     subscriber::listener listener{source, owner, waker};  // Register before sending the ticket.
//     auto channel = source.channel_of(server);             // If this is empty, the waiter must poll.
//     if (listener.has_notification()) use(listener.take());
//
// A client has one subscription, with a unique channel, for each server on which it waits. A channel is used only after
// a test message has arrived on it. Whenever a subscription starts or ends, all waiters resend their requests to update
// their tickets. After a missed notification the subscription is tested again, and replaced if the test fails.
//
// In a Cluster, the channel name ends in "@<node ID>", because only that node can see the subscriber.
//
// Thread-safe.

#include <map>
#include <unordered_map>

#include <tranca/managed/detail/net/call.hpp>
#include <tranca/managed/detail/net/connector.hpp>
#include <tranca/managed/detail/net/replacement.hpp>
#include <tranca/managed/detail/protocol/notification.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class subscriber {
public:
    /// `wake_poller` is raised when prepare() has work.
    subscriber(std::shared_ptr<connector> opener, std::shared_ptr<interrupt> wake_poller)
        : connector_(std::move(opener)), wake_poller_(std::move(wake_poller)) {}

    /// Receives the notifications for one owner token during its lifetime.
    class listener {
    public:
        /// `owner` and `to_wake` must outlive the listener.
        listener(subscriber& source, const token& owner, waker& to_wake);
        listener(const listener&) = delete;
        ~listener();

        /// Returns whether the waiter must act. If take() then returns nothing, the subscription has changed, and the
        /// waiter must repeat its request.
        [[nodiscard]] bool has_notification() const noexcept { return has_notification_; }

        /// Consumes the latest notification. Returns null if there is none, or if the subscription has changed.
        std::unique_ptr<notification> take() noexcept;

    private:
        friend class subscriber;

        subscriber& source_;
        const token& owner_;
        waker& to_wake_;
        std::unique_ptr<notification> latest_;
        std::atomic<bool> has_notification_ = false;
    };

    /// Returns the channel for tickets on this server, or an empty string if there is no working subscription.
    [[nodiscard]] std::string channel_of(const endpoint::address& server) const;

    /// Subscribes if necessary after a busy reply. `is_seen` is whether the server saw a subscriber on `channel`.
    void on_lock_busy(const endpoint::address& server, std::string_view channel, bool is_seen);

    /// Tests the subscription after a waiter that expected a notification has discovered its grant by polling.
    void on_notification_missed(const endpoint::address& server);

    [[nodiscard]] bool has_listeners() const noexcept { return listener_count_ > 0; }

    // Only the poller may call the following functions.

    /// Appends a poll entry for each subscription, and any calls that publish test messages. Returns the time by which
    /// it must be called again.
    [[nodiscard]] clock::time_point prepare(clock::time_point now, std::vector<os::poll_entry>& entries,
                                            call_list& to_send);

    /// Reads from the subscriptions that poll() found readable. Returns the number of entries consumed.
    [[nodiscard]] std::ptrdiff_t receive(std::span<const os::poll_entry> entries) noexcept;

    /// Stops reading from the former masters, and makes all waiters repeat their requests. Call it before prepare().
    void on_masters_replaced(std::span<const endpoint::address> former, clock::time_point now) noexcept;

    /// Closes all subscriptions unless there is a listener. Do not call it between prepare() and receive().
    void unsubscribe_if_unused() noexcept;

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
        bool is_wanted = false;    // A waiter has requested a new subscription.
        bool is_verified = false;  // The first test message has arrived.
        bool needs_test = false;
        clock::time_point test_ends_at = clock::time_point::max();  // max() unless a test is in progress.
        unsigned attempts = 0;                                      // Reset when the server sees the subscriber.
        clock::time_point next_attempt_at{};
    };

    [[nodiscard]] static subscribed_connection open_subscription(connector& opener, const endpoint::address& server);
    void subscribe(const endpoint::address& server, subscription& state, clock::time_point now);
    static void take_connection(subscription& state, clock::time_point now);
    void start_test(const endpoint::address& server, subscription& state, clock::time_point now, call_list& to_send);
    void replace_if_due(const endpoint::address& server, subscription& state, clock::time_point now);
    void read(subscription& state);
    void deliver(std::string_view message);
    static void notify(listener& target, std::unique_ptr<notification> received) noexcept;
    void end(subscription& state) noexcept;
    void wake_all_listeners() noexcept;

    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> wake_poller_;

    mutable std::mutex mutex_;  // Guards the members below, and listener::latest_.
    std::map<endpoint::address, subscription> subscriptions_;
    std::optional<connection> lingering_;  // See on_masters_replaced().
    clock::time_point lingers_until_{};
    std::unordered_map<std::string_view, listener*> listeners_;  // Keyed by owner token.
    std::atomic<std::size_t> listener_count_ = 0;
    std::atomic<bool> has_been_used_ = false;  // Lets a client that never waits skip the mutex.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
