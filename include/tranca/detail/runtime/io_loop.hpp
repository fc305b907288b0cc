#pragma once

// The I/O thread of a client. It renews leases, completes releases in the background, sends to the servers of a quorum, and runs
// the coroutines of asynchronous callers.
//
//     pool->io().submit({pool, "lock:a", commands, until, [](const call_result& received) { ... }});
//     pool->io().watch(held);                            // renews it when due, and reports its loss in time
//
// Up to four other threads notify the listeners of lost leases, since a listener may be slow.

#include <condition_variable>
#include <list>
#include <set>

#include <tranca/detail/runtime/caller.hpp>
#include <tranca/detail/runtime/channel.hpp>

namespace tranca::detail {

class lease;
struct lock_context;

/// A queue of shared objects, linked through their member `next_in_list`, so that adding one cannot fail. Each can be in one list.
template <class T>
class shared_list {
public:
    shared_list() = default;
    shared_list(const shared_list&) = delete;

    [[nodiscard]] bool empty() const noexcept { return !first_; }
    [[nodiscard]] bool contains(const T& one) const noexcept { return one.next_in_list || last_ == &one.next_in_list; }

    void push(std::shared_ptr<T> one) noexcept {
        auto* const end = &one->next_in_list;
        *last_ = std::move(one);
        last_ = end;
    }

    /// Null if it is empty.
    [[nodiscard]] std::shared_ptr<T> pop() noexcept {
        auto one = std::move(first_);
        if (one) first_ = std::move(one->next_in_list);
        if (!first_) last_ = &first_;
        return one;
    }

private:
    std::shared_ptr<T> first_;
    std::shared_ptr<T>* last_ = &first_;
};

/// A coroutine on the I/O thread. It never blocks the thread, so many can wait at the same time.
class io_caller final : public caller, public waker, public std::enable_shared_from_this<io_caller> {
public:
    io_caller(const connection_pool& pool, std::stop_token stop);

    /// Schedules this caller's coroutine on the I/O thread.
    void start(std::coroutine_handle<> coroutine) noexcept;

    bool is_thread() const noexcept override { return false; }
    std::shared_ptr<waker> get_waker() override { return shared_from_this(); }
    void wake() noexcept override;

    std::shared_ptr<io_caller> next_in_list{};  ///< For the list of woken callers.

private:
    friend class io_loop;
    using timers = std::set<std::pair<clock::time_point, io_caller*>>;

    void suspend_until(clock::time_point when, std::coroutine_handle<> waiting) override;
    void resume();

    std::shared_ptr<io_loop> loop_;
    std::coroutine_handle<> waiting_{};  // null: it runs, or has not begun
    clock::time_point until_{};
    timers::node_type timer_;  // allocated in advance, since suspending must not fail
};

/// Thread-safe. Its threads share ownership, since a listener may destroy the client.
class io_loop : public std::enable_shared_from_this<io_loop> {
public:
    /// Starts the threads, if they are not running. Throws errc::no_resources if there is no thread or no descriptor left.
    void start() {
        if (!is_running_) start_threads();
    }

    /// Ends the threads. Pending requests get up to a second.
    void stop() noexcept;

    /// Sends commands. Throws as start().
    void submit(submission one) { submit_all({&one, 1}); }
    void submit_all(std::span<submission> all);

    /// The same on the I/O thread. The request is sent before any that is submitted later.
    void enqueue(submission one) noexcept;

    /// Waits until each request has its reply or its server is out of reach, or until `until`.
    void drain(clock::time_point until) noexcept;

    /// For coroutines: a session has a connection of its own.
    [[nodiscard]] std::uint64_t new_session() noexcept { return ++sessions_; }

    /// Returns that connection to the pool. False: it may still carry a request, and is closed.
    bool end_session(std::uint64_t session) noexcept;

    /// Takes an idle connection from the pool for each server of `lock` that the loop is not connected to.
    /// Renewals then work even if no new connection can be opened.
    /// True: it took one that the caller's thread may need for the release.
    bool adopt_connections(const lock_context& lock);

    /// Starts to watch a lease. Throws as start().
    void watch(const std::shared_ptr<lease>& held);

    /// Call this after the times of a watched lease have changed.
    void reschedule(lease& held) noexcept;

    void forget(lease& ended) noexcept;

    /// Notifies the listeners of its loss on another thread.
    void post_loss(std::shared_ptr<lease> lost) noexcept;

    /// Count the releases in the background, so that a refused acquire can wait for the earlier ones.
    std::atomic<std::uint64_t> releases_begun{0}, releases_ended{0};

private:
    friend class io_caller;
    using time_point = clock::time_point;

    void start_threads();
    void run();
    void step(time_point now);
    void take_inbox();
    void check_leases(time_point now);
    void resume_callers(time_point now);
    [[nodiscard]] time_point plan_poll();
    void poll(time_point until);
    [[nodiscard]] channel& channel_to(const target& to);
    [[nodiscard]] bool has_work() const;
    [[nodiscard]] bool may_end();
    void add_notifier();
    void run_notifier();
    void unlock_and_wake(std::unique_lock<std::mutex>& lock, time_point when) noexcept;

    std::mutex mutex_;  // guards all members above `channels_`
    std::atomic<bool> is_running_ = false;
    std::optional<time_point> stops_at_;
    std::shared_ptr<io_signals> signals_;
    std::thread thread_;
    std::vector<submission> inbox_;
    shared_list<io_caller> woken_;
    std::vector<target> connected_;  // servers to which a shared connection is open
    std::vector<std::pair<target, connection>> adopted_;
    std::set<std::pair<time_point, lease*>> watched_;
    time_point poll_ends_at_ = time_point::min();  // min(): awake, or already woken
    time_point wakes_at_ = time_point::max();      // the earliest requested wake-up; forget() does not reset it
    bool is_idle_ = false;
    std::condition_variable became_idle_;

    shared_list<lease> lost_;
    std::condition_variable has_lost_;
    std::vector<std::thread> notifiers_;
    std::size_t pending_losses_ = 0;  // in `lost_`, or being notified

    // Only the I/O thread uses these.
    std::list<channel> channels_;
    std::vector<pollfd> descriptors_;
    std::vector<submission> to_requeue_;  // requests that a channel has given back
    io_caller::timers suspended_;
    std::uint64_t sessions_ = 0;
};

/// Renews leases, many with one command, and reports the result to each. In a quorum the majority decides, and a server
/// that lost its data gets the lock again. For the I/O thread.
void renew(const std::vector<std::shared_ptr<lease>>& due, clock::time_point now);

}  // namespace tranca::detail
