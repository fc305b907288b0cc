#pragma once

// The I/O thread of a client. It renews leases, runs coroutines, and polls the transport when no caller does.
//
//     client.io().watch(held);                           // renews it when due, and reports its loss in time
//     auto requester = std::make_shared<async_context>(client);
//     requester->start(some_coroutine(requester));
//
// It runs no code of the user, which may be slow. Three callback queues do that.

#include <tranca/detail/net/transport.hpp>
#include <tranca/detail/protocol/lease_state.hpp>
#include <tranca/detail/runtime/event_dispatcher.hpp>
#include <tranca/detail/runtime/lease_registry.hpp>
#include <tranca/detail/runtime/wait_context.hpp>
#include <tranca/detail/util/callback_queue.hpp>
#include <tranca/detail/util/timer_queue.hpp>

namespace tranca::inline v2::detail {

class lease;
class io_loop;

/// A coroutine on the I/O thread. It never blocks the thread, so many can wait at the same time.
class async_context final : public wait_context,
                            public waker,
                            public timer<clock::time_point>,
                            public std::enable_shared_from_this<async_context> {
public:
    /// Starts the I/O thread if necessary. Throws errc::no_resources.
    explicit async_context(const client_state& client, std::stop_token stop = {}, std::stop_token closing = {});
    ~async_context() override;

    /// Schedules this caller's coroutine on the I/O thread. The coroutine must own the caller.
    void start(detached coroutine) noexcept;

    /// Like start(), but the coroutine is always resumed ahead of the others. For renewals.
    void start_urgently(detached coroutine) noexcept {
        is_urgent_ = true;
        start(coroutine);
    }

    /// The same for a new acquisition. It waits while the transport has a backlog, since a request takes more memory.
    void start_when_uncongested(detached coroutine) noexcept;

    /// The user's stop requests wake it between these two calls. Call the second before the last owner ends.
    void listen_for_stop();
    void ignore_stop() noexcept { listener_.reset(); }

    bool is_thread() const noexcept override { return false; }
    std::shared_ptr<waker> get_waker() override { return shared_from_this(); }
    void wake() noexcept override;

    std::shared_ptr<async_context> next_in_list{};  ///< For the list of woken callers.

private:
    friend class io_loop;

    void begin_wait(clock::time_point when, client_list clients) override;
    void suspend(std::coroutine_handle<> coroutine) noexcept override;
    void resume();
    void wake_in(shared_list<async_context>& list) noexcept;

    struct stop_function {
        async_context* target;
        void operator()() const noexcept;
    };

    std::shared_ptr<io_loop> loop_;
    std::unique_ptr<stop_listener<stop_function>> listener_;  // of the user's token; for the client's see wake_all()
    std::coroutine_handle<> waiting_{};                       // null: it runs, or has not begun
    bool is_wakeable_ = false;  // it has started, and is in no list; guarded by the mutex of the loop
    bool is_urgent_ = false;
    client_list followed_{};  // while it is suspended
};

/// Thread-safe. Its thread shares ownership, since it may drop the last reference to the client.
class io_loop final : public std::enable_shared_from_this<io_loop>, public transport_owner {
public:
    explicit io_loop(std::shared_ptr<const event_handler> handler)
        : events_(std::make_shared<event_dispatcher>(std::move(handler))) {}

    /// Makes the transport and starts the thread, if that is not done yet. Throws errc::no_resources.
    transport& start(const endpoint& where, const client_options& options) {
        if (!is_running_) start_thread_once(where, options);
        return *transport_;
    }
    [[nodiscard]] bool is_running() const noexcept { return is_running_; }

    /// Ends the threads. Unfinished calls get up to a second, unless the server is silent.
    void stop() noexcept;

    /// Wakes all suspended coroutines, so that they find their client closed.
    void wake_all() noexcept;

    /// Has any coroutine or callback not ended? A callback does not count its own queue.
    [[nodiscard]] bool has_work() const noexcept;

    [[nodiscard]] bool is_this_thread() const noexcept { return thread_id_.load() == std::this_thread::get_id(); }

    /// Runs client_options::on_event and the executors for the I/O thread, in their order.
    [[nodiscard]] callback_queue& callbacks() const noexcept { return *callbacks_; }

    [[nodiscard]] event_dispatcher& events() const noexcept { return *events_; }

    /// Reports an event on another thread, for callers that must not wait for the application's code.
    void report_later(const event& happening) const noexcept;

    /// Reports the exception that is being handled as event::kind::background_error.
    void report_exception(std::string_view key = {}) const noexcept;

    /// Waits until every pending completion has been passed to its executor. It may be called from a callback.
    void await_completions() noexcept;

    /// Runs the callbacks of lost().
    [[nodiscard]] callback_queue& notifiers() const noexcept { return *notifiers_; }

    /// Starts to watch a lease. The loop must be running. Throws errc::no_resources if no thread is left.
    void watch(lease& held);

    /// Call this after the times of a watched lease have changed.
    void reschedule(lease& held) noexcept;

    void forget(lease& ended) noexcept;

    [[nodiscard]] lease_registry& leases() noexcept { return leases_; }

    std::atomic<std::ptrdiff_t> renewed_leases = 0;  ///< How many with a key on this client's servers.

    /// The asynchronous operations whose executor has not returned yet, and those among them where it is running.
    std::atomic<std::size_t> pending_completions = 0, running_completions = 0;

private:
    friend class async_context;
    using time_point = clock::time_point;

    void request_poller(time_point when) noexcept override;
    bool renews_leases() const noexcept override { return renewed_leases > 0; }
    bool holds_leases() noexcept override { return leases_.holds_any(); }
    void on_topology_change(const topology_change& change) noexcept override;
    void on_discovery_outage(const error& failure) noexcept override;

    void start_thread_once(const endpoint& where, const client_options& options);
    void run();
    void schedule(std::unique_lock<std::mutex>& lock, lease& held) noexcept;
    void check_leases();
    [[nodiscard]] std::shared_ptr<async_context> next_to_resume(time_point now);
    void resume_coroutines(time_point now);
    void wait_for_work();
    [[nodiscard]] time_point plan_wait(time_point poller_needed_at) noexcept;
    [[nodiscard]] bool has_deferred_coroutines() const noexcept { return !stopped_.empty() || !not_started_.empty(); }
    [[nodiscard]] bool may_end() noexcept;
    void unlock_and_wake(std::unique_lock<std::mutex>& lock, time_point when) noexcept;

    const std::shared_ptr<event_dispatcher> events_;
    lease_registry leases_;
    std::atomic<bool> is_running_ = false;
    std::atomic<std::size_t> coroutines_ = 0;
    std::thread thread_;
    std::atomic<std::thread::id> thread_id_{};
    sleeper sleeper_;
    const std::shared_ptr<callback_queue> callbacks_ = std::make_shared<callback_queue>(callback_queue::mode::in_order);
    const std::shared_ptr<callback_queue> failure_reports_ =
        std::make_shared<callback_queue>(callback_queue::mode::in_order);
    const std::shared_ptr<callback_queue> notifiers_ =
        std::make_shared<callback_queue>(callback_queue::mode::independent);

    // Only the I/O thread uses these.
    timer_queue<async_context, time_point> suspended_;
    bool is_uncongested_ = true;

    std::mutex mutex_;  // guards all below
    std::optional<time_point> stopped_at_;
    shared_list<async_context> woken_;
    // These two wait while the transport is congested. So a mass of new or stopped waits delays no other request.
    shared_list<async_context> stopped_;
    shared_list<async_context> not_started_;
    bool must_wake_all_ = false;
    timer_queue<lease, lease_time> watched_;
    time_point sleeps_until_ = time_point::min();   // min(): awake, or already woken
    time_point earliest_wake_ = time_point::max();  // forget() does not reset it

    std::optional<transport> transport_;  // Set once. Last, because its threads call request_poller().
};

struct due_lease {
    std::shared_ptr<lease> held;
    bool is_verification = false;  ///< Only checks the owner token, without extending the lease.
};

/// Renews leases, many with one command, and reports the result to each. In a quorum the majority decides, and a server
/// that lost its data gets the lock again. For the I/O thread.
void renew(const std::vector<due_lease>& due, lease_time now);

}  // namespace tranca::inline v2::detail
