#pragma once

// The I/O thread of a client. It renews leases, runs coroutines, and polls the transport when no caller does.
//
//     client.io().watch(held);                           // renews it when due, and reports its loss in time
//     auto requester = std::make_shared<io_caller>(client);
//     requester->start(some_coroutine(requester));
//
// Up to four other threads notify the listeners of lost leases, since a listener may be slow.

#include <condition_variable>
#include <set>

#include <tranca/detail/net/transport.hpp>
#include <tranca/detail/runtime/caller.hpp>

namespace tranca::detail {

class lease;
class io_loop;

/// A queue of shared objects, linked through their member `next_in_list`, so that adding one cannot fail. Each can be
/// in one list.
template <class T>
class shared_list {
public:
    shared_list() = default;
    shared_list(const shared_list&) = delete;

    [[nodiscard]] bool empty() const noexcept { return !first_; }
    [[nodiscard]] bool contains(const T& item) const noexcept {
        return item.next_in_list || last_ == &item.next_in_list;
    }

    void push(std::shared_ptr<T> item) noexcept {
        auto* const end = &item->next_in_list;
        *last_ = std::move(item);
        last_ = end;
    }

    /// Null if it is empty.
    [[nodiscard]] std::shared_ptr<T> pop() noexcept {
        auto item = std::move(first_);
        if (item) first_ = std::move(item->next_in_list);
        if (!first_) last_ = &first_;
        return item;
    }

private:
    std::shared_ptr<T> first_;
    std::shared_ptr<T>* last_ = &first_;
};

/// A coroutine on the I/O thread. It never blocks the thread, so many can wait at the same time.
class io_caller final : public caller, public waker, public std::enable_shared_from_this<io_caller> {
public:
    /// Starts the I/O thread if necessary. Throws errc::no_resources.
    explicit io_caller(const client_state& client, std::stop_token stop = {}, std::stop_token closing = {});
    ~io_caller() override;

    /// Schedules this caller's coroutine on the I/O thread. The coroutine must own the caller.
    void start(detached coroutine) noexcept;

    /// The same for a new acquisition. It waits while the transport has a backlog, since a request takes more memory.
    void start_when_uncongested(detached coroutine) noexcept;

    /// Stop requests no longer wake it. Call this before the last owner ends.
    void ignore_stop() noexcept { listener_.reset(); }

    bool is_thread() const noexcept override { return false; }
    std::shared_ptr<waker> get_waker() override { return shared_from_this(); }
    void wake() noexcept override;

    std::shared_ptr<io_caller> next_in_list{};  ///< For the list of woken callers.

private:
    friend class io_loop;
    using timers = std::set<std::pair<clock::time_point, io_caller*>>;

    void begin_wait(clock::time_point when, client_list clients) override;
    void suspend(std::coroutine_handle<> coroutine) noexcept override;
    void resume();

    std::shared_ptr<io_loop> loop_;
    std::unique_ptr<stop_listener<wake_function>> listener_;  // of the user's token; for the client's see wake_all()
    std::coroutine_handle<> waiting_{};                       // null: it runs, or has not begun
    bool is_started_ = false;                                 // guarded by the mutex of the loop
    clock::time_point until_{};
    client_list followed_{};   // while it is suspended
    timers::node_type timer_;  // allocated in advance, since suspending must not fail
};

/// Thread-safe. Its threads share ownership, since a listener may destroy the client.
class io_loop : public std::enable_shared_from_this<io_loop> {
public:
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

    /// Has any coroutine not ended? Always false on the I/O thread, which cannot wait for them.
    [[nodiscard]] bool has_coroutines() const noexcept {
        return coroutines_ > 0 && thread_.get_id() != std::this_thread::get_id();
    }

    /// Starts to watch a lease. The loop must be running. Throws errc::no_resources if no thread is left.
    void watch(const std::shared_ptr<lease>& held);

    /// Call this after the times of a watched lease have changed.
    void reschedule(lease& held) noexcept;

    void forget(lease& ended) noexcept;

    /// Notifies the listeners of its loss on another thread.
    void post_loss(std::shared_ptr<lease> lost) noexcept;

private:
    friend class io_caller;
    using time_point = clock::time_point;

    void start_thread_once(const endpoint& where, const client_options& options);
    void run();
    void check_leases(time_point now);
    [[nodiscard]] std::shared_ptr<io_caller> next_to_resume(time_point now);
    void resume_callers(time_point now);
    void wait_for_work() noexcept;
    [[nodiscard]] time_point plan_wait(time_point poller_needed_at) noexcept;
    [[nodiscard]] bool may_end() noexcept;
    void wake_at(time_point when) noexcept;
    void unlock_and_wake(std::unique_lock<std::mutex>& lock, time_point when) noexcept;
    void add_notifier();
    void run_notifier();

    std::optional<transport> transport_;
    std::atomic<bool> is_running_ = false;
    std::atomic<std::size_t> coroutines_ = 0;
    std::thread thread_;
    sleeper sleeper_;

    // Only the I/O thread uses these.
    io_caller::timers suspended_;
    bool may_start_ = true;  // the transport is not congested

    std::mutex mutex_;  // guards all below
    std::optional<time_point> stopped_at_;
    shared_list<io_caller> woken_;
    shared_list<io_caller> not_started_;
    bool must_wake_all_ = false;
    std::set<std::pair<time_point, lease*>> watched_;
    time_point sleeps_until_ = time_point::min();   // min(): awake, or already woken
    time_point earliest_wake_ = time_point::max();  // forget() does not reset it

    shared_list<lease> lost_;
    std::condition_variable has_lost_;
    std::vector<std::thread> notifiers_;
    std::size_t pending_losses_ = 0;  // in `lost_`, or being notified
};

/// Renews leases, many with one command, and reports the result to each. In a quorum the majority decides, and a server
/// that lost its data gets the lock again. For the I/O thread.
void renew(const std::vector<std::shared_ptr<lease>>& due, clock::time_point now);

}  // namespace tranca::detail
