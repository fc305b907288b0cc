#pragma once

// Sends each request to the server that owns its key, and hides reconnects, NOSCRIPT, MOVED, ASK and Sentinel failovers
// from the layers above.
//
//     transport.send(some_call);
//     if (!transport.begin_wait()) { sleep until woken; end_wait(); }                  // see runtime/wait_context.ipp
//     else { prepare(); begin_sleep(); poll(); if (end_sleep()) { receive(); end_polling(); } }
//
// Each server has one shared pipeline and one Pub/Sub subscription. A call that may block gets a dedicated or a
// reserved pipeline. send_order.hpp explains the order in which calls are executed.
//
// The transport has no thread of its own, but is driven by the current poller (see poller_role.hpp). If there is work
// and no poller, it requests the I/O thread from its owner.

#include <list>
#include <set>
#include <variant>

#include <tranca/managed/client.hpp>
#include <tranca/managed/detail/net/pipeline.hpp>
#include <tranca/managed/detail/net/poller_role.hpp>
#include <tranca/managed/detail/net/router.hpp>
#include <tranca/managed/detail/net/subscriber.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// What a transport needs from the layer above it. None of these functions may block.
class transport_owner {
public:
    /// Schedules a call of poll_if_needed() at this time.
    virtual void request_poller(clock::time_point when) noexcept = 0;

    /// Returns whether any lease is being renewed, in which case only the I/O thread may poll.
    [[nodiscard]] virtual bool renews_leases() const noexcept = 0;

    /// Returns whether any lease depends on the routes of this transport, so that they must be kept up to date.
    [[nodiscard]] virtual bool holds_leases() noexcept = 0;

    virtual void on_topology_change(const topology_change& change) noexcept = 0;
    virtual void on_discovery_outage(const error& failure) noexcept = 0;

protected:
    ~transport_owner() = default;
};

class transport {
public:
    /// `owner` must outlive the transport. Throws errc::no_resources if the process is out of file descriptors.
    transport(endpoint where, const client_options& options, transport_owner& owner);

    // Any thread may call the following functions.

    /// Queues a call without requesting a poller, so the sender must wait for the call afterward.
    void send(std::shared_ptr<call> outgoing);

    /// Queues a call and requests a poller, so the sender does not have to wait.
    void send_in_background(std::shared_ptr<call> outgoing);

    [[nodiscard]] subscriber& subscriptions() noexcept { return subscriber_; }

    /// Returns the router, which exists only if the endpoint needs_discovery().
    [[nodiscard]] router& servers() { return router_.value(); }

    /// Returns whether a server has ever replied, which shows that the address is valid and a failure may be temporary.
    [[nodiscard]] bool was_reached() const noexcept { return replied_at_.load() != clock::time_point{}; }

    /// Returns whether there has been a connection failure or timeout since the last reply.
    [[nodiscard]] bool is_unresponsive() const noexcept { return failed_at_.load() > replied_at_.load(); }

    /// Records that a sender has timed out, unless any reply has arrived since `waiting_since`.
    void record_timeout(clock::time_point waiting_since) noexcept;

    /// Returns whether a call is waiting for a connection or for discovery.
    [[nodiscard]] bool is_connecting() const noexcept { return is_connecting_; }

    /// Returns whether the server is replying, but more slowly than calls are being queued.
    [[nodiscard]] bool is_congested(clock::time_point now) const noexcept;

    /// Retries the delayed calls immediately. From then on, each connection is closed as soon as it is idle.
    void close() noexcept;

    /// Returns whether close() or any call is still pending. Calls are not worth waiting for, and do not count, if a
    /// connection attempt has failed after `since`.
    [[nodiscard]] bool has_calls_to_deliver(clock::time_point since) noexcept;

    // The following functions select the poller.

    /// Registers a thread that waits for replies or notifications, until end_wait(). Returns whether the thread has
    /// become the poller, a role that it gives up with end_polling().
    [[nodiscard]] bool begin_wait() noexcept;

    /// Like begin_wait(), for a waiter that never polls.
    void begin_following() noexcept;
    void end_wait() noexcept;

    /// Makes the I/O thread the poller and returns true, if work is due and no other poller is working.
    [[nodiscard]] bool poll_if_needed(clock::time_point now) noexcept;

    /// Returns when a poller is next needed, or max() if there is no work or the current poller will do it.
    [[nodiscard]] clock::time_point poller_needed_at() noexcept;

    // Only the poller may call the following functions.

    /// Routes and writes the queued calls, and appends the entries for poll(). Returns the deadline for poll().
    [[nodiscard]] clock::time_point prepare(std::vector<os::poll_entry>& entries);

    /// A polling waiter calls these around poll(). end_sleep() implies end_wait(), and returns false if the I/O thread
    /// has taken over, in which case the waiter must stop polling.
    void begin_sleep() noexcept;
    [[nodiscard]] bool end_sleep() noexcept;

    /// Reads replies and notifications from the sockets that poll() found readable.
    void receive(std::span<const os::poll_entry> entries) noexcept;

    /// Gives up the poller role and wakes the senders of the finished calls.
    void end_polling() noexcept;

    /// Returns the interrupt that wakes the current poller from poll(). The poller clears it.
    [[nodiscard]] interrupt& poll_interrupt() noexcept { return *interrupt_; }

    /// Returns the interrupt that wakes a waiter from poll(). Only that waiter clears it, so it still works after the
    /// I/O thread has taken over.
    [[nodiscard]] interrupt& waiter_interrupt() noexcept { return waiter_interrupt_; }

private:
    void take_inbox() noexcept;
    void unlock_and_request_poller(std::unique_lock<std::mutex>& lock) noexcept;
    [[nodiscard]] clock::time_point needed_at() const noexcept;
    [[nodiscard]] clock::time_point next_time() const noexcept;
    [[nodiscard]] bool awaits_replies() const noexcept;
    [[nodiscard]] bool has_unfinished_calls() const noexcept;

    void take_due_retries(clock::time_point now) noexcept;
    void request_poll() noexcept;
    void apply_discovery(clock::time_point now) noexcept;
    void leave_masters(const std::vector<endpoint::address>& former, clock::time_point now) noexcept;
    [[nodiscard]] std::optional<endpoint::address> route_for(call& outgoing, clock::time_point now);
    [[nodiscard]] bool is_behind_unrouted_call(const call& outgoing) const noexcept;
    [[nodiscard]] bool is_in_use(clock::time_point now) noexcept;
    [[nodiscard]] bool check_connection_to(const endpoint::address& server, clock::time_point now) noexcept;
    [[nodiscard]] std::ptrdiff_t count_connecting_to(const endpoint::address& server) const noexcept;
    [[nodiscard]] bool has_room_for_brief_call(const endpoint::address& server) const noexcept;
    void route_all(clock::time_point now);
    void add_first(call_list& from, pipeline& target, clock::time_point now) noexcept;
    [[nodiscard]] pipeline* pipeline_for(call& outgoing, clock::time_point now);
    [[nodiscard]] pipeline* destination_of(call& outgoing, clock::time_point now);
    [[nodiscard]] pipeline* pipeline_to(const endpoint::address& server, const call_options& options);
    void close_idle_pipelines(clock::time_point now) noexcept;
    void plan_idle_check(clock::time_point now) noexcept;

    void run_and_collect(pipeline& target, clock::time_point now, const auto& work) noexcept;
    void handle_first_answered(pipeline& target, clock::time_point now) noexcept;
    void overtake_delayed_calls(call& later) noexcept;
    void on_error_reply(pipeline& target, call& answered, const error& failure);
    void retire_reserved(const endpoint::address& server) noexcept;
    void close_idle_dedicated(const endpoint::address& server, clock::time_point now) noexcept;
    void on_pipeline_failure(pipeline& target, const error& failure, clock::time_point now) noexcept;
    void retry_or_finish_first(call_list& failed, clock::time_point now) noexcept;

    const endpoint where_;
    const endpoint::address single_server_ = address_of(where_);  // Used only if there is no router.
    const std::size_t max_idle_connections_;
    const milliseconds max_idle_time_;
    transport_owner& owner_;
    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> interrupt_ = std::make_shared<interrupt>();
    interrupt waiter_interrupt_;
    subscriber subscriber_{connector_, interrupt_};

    std::atomic<clock::time_point> replied_at_{}, failed_at_{}, connect_failed_at_{};  // Zero means never.
    std::atomic<bool> is_connecting_ = false;
    std::atomic<bool> has_backlog_ = false;  // A pipeline has more calls than it can write.
    std::atomic<bool> is_closed_ = false;

    std::mutex mutex_;  // Guards the members in this group.
    call_list inbox_;
    poller_role role_;
    bool is_close_pending_ = false;  // No poller has applied close() yet.
    bool is_poll_requested_ = false;
    bool has_calls_ = false;                               // A snapshot of the poller's state.
    clock::time_point due_at_ = clock::time_point::max();  // Set by end_polling().

    // Only the poller accesses these members.
    std::list<pipeline> pipelines_;
    std::vector<const pipeline*> last_route_;  // Indexed by hash slot. Only used with Cluster.
    call_list unrouted_;                       // Calls that wait for a pipeline, in order.
    call_list returned_;                       // Calls to route again, ahead of unrouted_.
    call_list delayed_;                        // Calls that wait for their retry time.
    call_list finished_;
    clock::time_point next_retry_ = clock::time_point::max();
    clock::time_point next_idle_check_ = clock::time_point::max();
    std::set<std::size_t> keys_awaiting_route_;  // Key hashes, valid during route_all().
    bool this_poll_applies_close_ = false;
    bool lacks_evalsha_ = false;   // If set, scripts are sent with EVAL.
    std::size_t first_entry_ = 0;  // The index of this transport's first poll entry.

    std::optional<router> router_;  // Declared last because its threads call request_poll().
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
