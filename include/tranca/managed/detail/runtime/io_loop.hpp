#pragma once

// The I/O thread of a client. It renews leases, runs coroutines, and polls the transport when no caller does.
//
//     client.io().watch(held);                           // renews it when due, and reports its loss in time
//     auto requester = std::make_shared<async_context>(client);
//     requester->start(some_coroutine(requester));
//
// The thread never runs application code, which may be slow. It posts such work to one of three callback queues.

#include <tranca/managed/detail/net/transport.hpp>
#include <tranca/managed/detail/protocol/lease_state.hpp>
#include <tranca/managed/detail/runtime/event_dispatcher.hpp>
#include <tranca/managed/detail/runtime/lease_registry.hpp>
#include <tranca/managed/detail/runtime/renewal_replicator.hpp>
#include <tranca/managed/detail/runtime/wait_context.hpp>
#include <tranca/managed/detail/util/callback_queue.hpp>
#include <tranca/managed/detail/util/timer_queue.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class lease;
class io_loop;

/// The wait_context of a coroutine on the I/O thread. Waiting suspends the coroutine instead of blocking the thread.
class async_context final : public wait_context,
                            public waker,
                            public timer<clock::time_point>,
                            public std::enable_shared_from_this<async_context> {
public:
    /// Starts the I/O thread if necessary. Throws errc::no_resources.
    explicit async_context(const client_state& client, std::stop_token stop = {}, std::stop_token closing = {});
    ~async_context() override;

    /// Schedules a coroutine on the I/O thread. The coroutine must keep this context alive.
    void start(detached coroutine) noexcept;

    /// Like start(), but the coroutine is always resumed ahead of the others, as renewals require.
    void start_urgently(detached coroutine) noexcept {
        is_urgent_ = true;
        start(coroutine);
    }

    /// Like start(), but deferred while the transport has a backlog. New acquisitions use this as backpressure, because
    /// a queued request takes more memory than a coroutine that has not started.
    void start_when_uncongested(detached coroutine) noexcept;

    /// Between these two calls, the user's stop token wakes the coroutine. Call ignore_stop() before the last reference
    /// to this context is dropped.
    void listen_for_stop();
    void ignore_stop() noexcept { listener_.reset(); }

    bool is_blocking() const noexcept override { return false; }
    std::shared_ptr<waker> get_waker() override { return shared_from_this(); }
    void wake() noexcept override;

    std::shared_ptr<async_context> next_in_list{};  ///< The link for shared_list.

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
    std::unique_ptr<stop_listener<stop_function>> listener_;  // For the user's token. The client uses wake_all().
    std::coroutine_handle<> waiting_{};                       // Null unless the coroutine is suspended.
    bool is_wakeable_ = false;  // Set if started and not in any list. Guarded by the loop's mutex.
    bool is_urgent_ = false;
    client_list followed_{};  // The clients that the suspended coroutine expects replies from.
};

/// The event loop, which is thread-safe. Its thread shares ownership of it, because that thread may drop the last
/// reference to the client.
class io_loop final : public std::enable_shared_from_this<io_loop>, public transport_owner {
public:
    explicit io_loop(std::shared_ptr<const event_handler> handler)
        : events_(std::make_shared<event_dispatcher>(std::move(handler))) {}

    /// Creates the transport and starts the thread on the first call. Throws errc::no_resources.
    transport& start(const endpoint& where, const client_options& options) {
        if (!is_running_) start_thread_once(where, options);
        return *transport_;
    }
    [[nodiscard]] bool is_running() const noexcept { return is_running_; }

    /// Stops the threads. Pending calls get up to a second to complete, unless the server is unresponsive.
    void stop() noexcept;

    /// Wakes all suspended coroutines, so that they find their client closed.
    void wake_all() noexcept;

    /// Returns whether any coroutine or callback is unfinished. When called from a callback, it ignores that queue.
    [[nodiscard]] bool has_work() const noexcept;

    [[nodiscard]] bool is_this_thread() const noexcept { return thread_id_.load() == std::this_thread::get_id(); }

    /// The queue that calls client_options::on_event and the executors, in order, on behalf of the I/O thread.
    [[nodiscard]] callback_queue& callbacks() const noexcept { return *callbacks_; }

    [[nodiscard]] event_dispatcher& events() const noexcept { return *events_; }

    /// Reports an event on another thread, for callers that must not wait for the application's code.
    void report_later(const event& reported) const noexcept;

    /// Reports the exception that is being handled as event::kind::background_error.
    void report_exception(std::string_view key = {}) const noexcept;

    /// Waits until every pending completion has been passed to its executor. It may be called from a callback.
    void await_completions() noexcept;

    /// The queue that triggers lost() stop tokens, and therefore runs their callbacks.
    [[nodiscard]] callback_queue& notifiers() const noexcept { return *notifiers_; }

    /// Schedules a lease's renewals and the detection of its expiry. The loop must be running.
    /// Throws errc::no_resources if the notifier thread cannot be started.
    void watch(lease& held);

    /// Call this after the times of a watched lease have changed.
    void reschedule(lease& held) noexcept;

    void forget(lease& ended) noexcept;

    [[nodiscard]] lease_registry& leases() noexcept { return leases_; }
    [[nodiscard]] renewal_replicator& replicator() noexcept { return replicator_; }

    std::atomic<std::ptrdiff_t> renewed_leases = 0;  ///< Counts the renewed leases with a key on this client's servers.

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
    renewal_replicator replicator_;

    std::mutex mutex_;  // Guards the members below.
    std::optional<time_point> stopped_at_;
    shared_list<async_context> woken_;
    // These two lists are deferred while the transport is congested, so that a burst of new or canceled acquisitions
    // does not delay other requests.
    shared_list<async_context> stopped_;
    shared_list<async_context> not_started_;
    bool must_wake_all_ = false;
    timer_queue<lease, lease_time> watched_;
    time_point sleeps_until_ = time_point::min();   // min() if the thread is awake or has been woken.
    time_point earliest_wake_ = time_point::max();  // Deliberately not reset by forget().

    std::optional<transport> transport_;  // Set once. Declared last because its threads call request_poller().
};

struct due_lease {
    std::shared_ptr<lease> held;
    bool is_verification = false;  ///< Only checks the owner token, without extending the lease.
};

/// Renews leases in batches, and reports the result to each. In a quorum the majority decides, and the lock is restored
/// on any master that has lost it. Must be called on the I/O thread.
void renew(const std::vector<due_lease>& due, lease_time now);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
