#pragma once

// The one way to send a request to the server of its key. Only this class knows reconnects, NOSCRIPT, MOVED, ASK and
// Sentinel.
//
//     transport.send(some_call);
//     if (transport.poll_or_follow()) { prepare(); poll(); receive(); end_polling(); }     // see runtime/caller.ipp
//     else { sleep until woken; stop_following(); }
//
// Each server has one pipeline for all calls, and one subscription for notices. Calls are executed in the order of
// send(), unless one fails and is repeated later. A call that may block gets a dedicated pipeline.
//
// It has no thread for polling. One thread at a time, the poller, does all its I/O. A thread that has to wait becomes
// the poller if there is none, so a lone caller writes and reads for itself. Otherwise it follows: it sleeps until the
// poller wakes it. If work is left without a poller, the transport asks for the I/O thread.

#include <variant>

#include <tranca/client.hpp>
#include <tranca/detail/net/notices.hpp>
#include <tranca/detail/net/pipeline.hpp>
#include <tranca/detail/net/router.hpp>

namespace tranca::detail {

class transport {
public:
    /// `request_poller(when)`: call poll_if_needed() at that time. It must not block.
    /// Throws errc::no_resources if no descriptor is left.
    transport(endpoint where, const client_options& options, std::function<void(clock::time_point)> request_poller);

    // For any thread.

    /// Queues a call. It is written when somebody polls: the sender must wait for it next.
    void send(std::shared_ptr<call> outgoing);

    /// The same for a sender that does not wait.
    void send_in_background(std::shared_ptr<call> outgoing);

    [[nodiscard]] notices& subscriptions() noexcept { return notices_; }
    [[nodiscard]] router& servers() noexcept { return *router_; }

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

    /// Is any call unfinished? False also if an attempt to connect has failed after `since`.
    [[nodiscard]] bool has_calls_to_deliver(clock::time_point since) noexcept;

    // Who polls.

    /// True: the caller is the poller until end_polling(). False: it follows until stop_following().
    [[nodiscard]] bool poll_or_follow() noexcept;
    void follow() noexcept;
    void stop_following() noexcept;

    /// For the I/O thread: makes it the poller if there is work and no other poller.
    [[nodiscard]] bool poll_if_needed(clock::time_point now) noexcept;

    /// When a poller is needed; max(): never, or there is one.
    [[nodiscard]] clock::time_point poller_needed_at() noexcept;

    // For the poller.

    /// Routes and writes the queued calls, and appends its entries for poll(). Returns when poll() must end.
    [[nodiscard]] clock::time_point prepare(std::vector<pollfd>& entries);

    /// Reads the replies and notices that poll() has found.
    void receive(std::span<const pollfd> entries) noexcept;

    /// Also wakes the senders of the finished calls.
    void end_polling() noexcept;

    /// Ends the poll() of the poller.
    [[nodiscard]] interrupt& poll_interrupt() noexcept { return *interrupt_; }

private:
    void begin_polling() noexcept;
    [[nodiscard]] clock::time_point needed_at() const noexcept;
    [[nodiscard]] clock::time_point next_time() const noexcept;

    void take_due_repeats(clock::time_point now) noexcept;
    void update_search(clock::time_point now);
    void route_all(clock::time_point now);
    void add_first(call_list& from, pipeline& target) noexcept;
    [[nodiscard]] pipeline* pipeline_for(call& outgoing, clock::time_point now);
    [[nodiscard]] pipeline* pipeline_to(const endpoint::address& server, bool is_dedicated);
    void close_idle_pipelines(clock::time_point now) noexcept;
    void plan_idle_check(clock::time_point now) noexcept;

    void run_and_collect(pipeline& target, clock::time_point now, const auto& work) noexcept;
    void handle_first_answered(pipeline& target, clock::time_point now) noexcept;
    [[nodiscard]] bool hasten_delayed_calls(const call& later) noexcept;
    void on_error_reply(pipeline& target, call& answered, const error& failure);
    void suspect(const endpoint::address& server, clock::time_point now) noexcept;
    void on_pipeline_failure(pipeline& target, const error& failure, clock::time_point now) noexcept;
    void repeat_or_finish_first(call_list& failed, clock::time_point now) noexcept;

    const endpoint where_;
    const std::size_t max_idle_connections_;
    const milliseconds max_idle_time_;
    const std::function<void(clock::time_point)> request_poller_;
    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> interrupt_ = std::make_shared<interrupt>();
    const std::shared_ptr<router> router_ = std::make_shared<router>(connector_);  // shared with the searching thread
    notices notices_{connector_, interrupt_};

    std::atomic<clock::time_point> replied_at_{}, failed_at_{}, connect_failed_at_{};  // time_point{}: never
    std::atomic<bool> is_connecting_ = false;
    std::atomic<bool> has_backlog_ = false;  // a pipeline has more calls than it may write
    std::atomic<bool> is_closed_ = false;
    std::atomic<bool> must_repeat_now_ = false;

    std::mutex mutex_;  // guards the next five
    call_list inbox_;
    bool has_poller_ = false;
    std::size_t followers_ = 0;
    bool has_calls_ = false;                               // as the last poller left it
    clock::time_point due_at_ = clock::time_point::max();  // the same

    // Only the poller uses these.
    std::list<pipeline> pipelines_;
    call_list unrouted_;  // in their order
    call_list returned_;  // to be routed again, before all others
    call_list delayed_;   // to be repeated later
    call_list finished_;
    clock::time_point next_repeat_ = clock::time_point::max();
    clock::time_point next_idle_check_ = clock::time_point::max();
    std::optional<background_task<std::monostate>> search_;
    clock::time_point holds_calls_until_{};  // for a sentinel's answer
    bool lacks_evalsha_ = false;             // so scripts are sent as text
    std::size_t first_entry_ = 0;            // of ours for poll()
};

}  // namespace tranca::detail
