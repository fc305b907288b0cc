#pragma once

// The one way to send a request to the server of its key. Only this class knows reconnects, NOSCRIPT, MOVED, ASK and
// Sentinel.
//
//     transport.send(some_call);
//     if (!transport.begin_wait()) { sleep until woken; end_wait(); }                  // see runtime/wait_context.ipp
//     else { prepare(); begin_sleep(); poll(); if (end_sleep()) { receive(); end_polling(); } }
//
// Each server has one pipeline for all calls, and one subscription for notices. Calls are executed in the order of
// send(), unless one fails and is repeated later. A call that may block gets a dedicated pipeline.
//
// It has no thread of its own; see poller_role.hpp. If work is left without a poller, it asks for the I/O thread.

#include <list>
#include <set>
#include <variant>

#include <tranca/client.hpp>
#include <tranca/detail/net/notices.hpp>
#include <tranca/detail/net/pipeline.hpp>
#include <tranca/detail/net/poller_role.hpp>
#include <tranca/detail/net/router.hpp>

namespace tranca::inline v2::detail {

/// What a transport needs from the layer above it. None of these functions may block.
class transport_owner {
public:
    /// Asks for a call of poll_if_needed() at this time.
    virtual void request_poller(clock::time_point when) noexcept = 0;

    /// See poller_role.hpp.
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
    /// `owner` must outlive the transport. Throws errc::no_resources if no descriptor is left.
    transport(endpoint where, const client_options& options, transport_owner& owner);

    // For any thread.

    /// Queues a call. It is written when somebody polls: the sender must wait for it next.
    void send(std::shared_ptr<call> outgoing);

    /// The same for a sender that does not wait.
    void send_in_background(std::shared_ptr<call> outgoing);

    [[nodiscard]] notices& subscriptions() noexcept { return notices_; }

    /// Only for an endpoint that needs_discovery().
    [[nodiscard]] router& servers() { return router_.value(); }

    /// True once a server has replied: then the address is right, and a later failure may be temporary.
    [[nodiscard]] bool was_reached() const noexcept { return replied_at_.load() != clock::time_point{}; }

    /// Has a call failed for its connection, or got no reply, since the last reply?
    [[nodiscard]] bool is_silent() const noexcept { return failed_at_.load() > replied_at_.load(); }

    /// A sender has given up on a call. Ignored if the server has replied to any call since `waiting_since`.
    void remember_silence(clock::time_point waiting_since) noexcept;

    /// Does a call wait for a connection, or for the search for its server?
    [[nodiscard]] bool is_connecting() const noexcept { return is_connecting_; }

    /// Does the server reply, but more slowly than calls are sent?
    [[nodiscard]] bool is_congested(clock::time_point now) const noexcept;

    /// Repeats the delayed calls now, and closes each connection from now on as soon as it is idle.
    void close() noexcept;

    /// Is any call or close() unfinished? False also if an attempt to connect has failed after `since`.
    [[nodiscard]] bool has_calls_to_deliver(clock::time_point since) noexcept;

    // Who polls.

    /// For a thread that waits for replies or notices, until end_wait(). True: it is the poller until end_polling().
    [[nodiscard]] bool begin_wait() noexcept;

    /// The same for a waiter that never polls.
    void begin_following() noexcept;
    void end_wait() noexcept;

    /// For the I/O thread: makes it the poller if there is work, and no other poller is at work.
    [[nodiscard]] bool poll_if_needed(clock::time_point now) noexcept;

    /// When a poller is needed; max(): never, or there is one.
    [[nodiscard]] clock::time_point poller_needed_at() noexcept;

    // For the poller.

    /// Routes and writes the queued calls, and appends its entries for poll(). Returns when poll() must end.
    [[nodiscard]] clock::time_point prepare(std::vector<os::poll_entry>& entries);

    /// A waiter calls these around poll(). The second includes end_wait().
    /// False: the I/O thread has taken over, so the waiter must not go on.
    void begin_sleep() noexcept;
    [[nodiscard]] bool end_sleep() noexcept;

    /// Reads the replies and notices that poll() has found.
    void receive(std::span<const os::poll_entry> entries) noexcept;

    /// Also wakes the senders of the finished calls.
    void end_polling() noexcept;

    /// Ends the poll() of the poller, which clears it.
    [[nodiscard]] interrupt& poll_interrupt() noexcept { return *interrupt_; }

    /// Ends the poll() of a waiter. Only that thread clears it, so it still works after the I/O thread has taken over.
    [[nodiscard]] interrupt& waiter_interrupt() noexcept { return waiter_interrupt_; }

private:
    void take_inbox() noexcept;
    void unlock_and_request_poller(std::unique_lock<std::mutex>& lock) noexcept;
    [[nodiscard]] clock::time_point needed_at() const noexcept;
    [[nodiscard]] clock::time_point next_time() const noexcept;
    [[nodiscard]] bool awaits_replies() const noexcept;
    [[nodiscard]] bool has_unfinished_calls() const noexcept;

    void take_due_repeats(clock::time_point now) noexcept;
    void request_poll() noexcept;
    void apply_discovery(clock::time_point now) noexcept;
    void leave_masters(const std::vector<endpoint::address>& former, clock::time_point now) noexcept;
    [[nodiscard]] std::optional<endpoint::address> route_for(call& outgoing, clock::time_point now);
    [[nodiscard]] std::optional<clock::time_point> last_reply_from(const endpoint::address& server,
                                                                   clock::time_point now) noexcept;
    void route_all(clock::time_point now);
    void add_first(call_list& from, pipeline& target, clock::time_point now) noexcept;
    [[nodiscard]] pipeline* pipeline_for(call& outgoing, clock::time_point now);
    [[nodiscard]] pipeline* pipeline_to(const endpoint::address& server, bool is_dedicated);
    void close_idle_pipelines(clock::time_point now) noexcept;
    void plan_idle_check(clock::time_point now) noexcept;

    void run_and_collect(pipeline& target, clock::time_point now, const auto& work) noexcept;
    void handle_first_answered(pipeline& target, clock::time_point now) noexcept;
    [[nodiscard]] bool hasten_delayed_calls(const call& later) noexcept;
    void on_error_reply(pipeline& target, call& answered, const error& failure);
    void close_idle_dedicated(const endpoint::address& server, clock::time_point now) noexcept;
    void on_pipeline_failure(pipeline& target, const error& failure, clock::time_point now) noexcept;
    void repeat_or_finish_first(call_list& failed, clock::time_point now) noexcept;

    const endpoint where_;
    const endpoint::address single_server_ = address_of(where_);  // unless it has Sentinel or a Cluster
    const std::size_t max_idle_connections_;
    const milliseconds max_idle_time_;
    transport_owner& owner_;
    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> interrupt_ = std::make_shared<interrupt>();
    interrupt waiter_interrupt_;
    notices notices_{connector_, interrupt_};

    std::atomic<clock::time_point> replied_at_{}, failed_at_{}, connect_failed_at_{};  // time_point{}: never
    std::atomic<bool> is_connecting_ = false;
    std::atomic<bool> has_backlog_ = false;  // a pipeline has more calls than it may write
    std::atomic<bool> is_closed_ = false;

    std::mutex mutex_;  // guards the next six
    call_list inbox_;
    poller_role role_;
    bool is_close_pending_ = false;  // no poller has applied close() yet
    bool is_poll_requested_ = false;
    bool has_calls_ = false;                               // as the last poller left it
    clock::time_point due_at_ = clock::time_point::max();  // the same

    // Only the poller uses these.
    std::list<pipeline> pipelines_;
    std::vector<const pipeline*> last_route_;  // of each hash slot; only in a Cluster
    call_list unrouted_;                       // in their order
    call_list returned_;                       // to be routed again, before all others
    call_list delayed_;                        // to be repeated later
    call_list finished_;
    clock::time_point next_repeat_ = clock::time_point::max();
    clock::time_point next_idle_check_ = clock::time_point::max();
    std::set<std::size_t> keys_awaiting_route_;  // their hashes, during route_all()
    bool this_poll_applies_close_ = false;
    bool lacks_evalsha_ = false;   // so scripts are sent as text
    std::size_t first_entry_ = 0;  // of ours for poll()

    std::optional<router> router_;  // Last, because its threads call request_poll().
};

}  // namespace tranca::inline v2::detail
