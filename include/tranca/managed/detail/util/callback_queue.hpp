#pragma once

// Runs application code on behalf of the I/O thread, which must never block on it.
//
//     queue.start();
//     queue.post([] { may_be_slow(); });
//
// An `in_order` queue has one thread. An `independent` queue adds threads while callbacks are slow, so that they do not
// delay each other for long, and the extra threads exit when they are idle. Both kinds are thread-safe.

#include <condition_variable>
#include <list>

#include <tranca/managed/detail/util/shared_list.hpp>
#include <tranca/managed/detail/util/threads.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class callback {
public:
    virtual ~callback() = default;
    virtual void run() noexcept = 0;

    // Only callback_queue uses these.
    std::shared_ptr<callback> next_in_list{};
    clock::time_point posted_at{};
};

/// The threads share ownership of the queue, because a callback may destroy the client.
class callback_queue : public std::enable_shared_from_this<callback_queue> {
public:
    enum class mode { in_order, independent };

    explicit callback_queue(mode chosen) noexcept : mode_(chosen) {}

    /// Starts the first thread unless it is already running. Throws errc::no_resources.
    void start();

    /// Posts a callback without allocating. The queue must have been started, and must not already contain it.
    void post(std::shared_ptr<callback> work) noexcept;

    /// Starts the queue if necessary, and posts a function that must not throw. Throws as start() does.
    void post(std::function<void()> work) {
        start();
        post(std::make_shared<function_callback>(std::move(work)));
    }

    [[nodiscard]] bool is_this_thread() noexcept;

    /// Lets a callback that waits for later ones run the next of them. Returns false if there is none.
    bool run_next() noexcept;

    /// Until end_batch(), post() wakes no thread, so one wake-up serves many callbacks. Batches do not nest.
    void begin_batch() noexcept { is_in_batch_ = true; }
    void end_batch() noexcept;

    /// Returns whether a callback is queued or running. Always false inside a callback, which cannot wait for itself.
    [[nodiscard]] bool has_work() noexcept;

    /// Runs the remaining callbacks and joins the threads.
    void stop() noexcept;

private:
    struct function_callback final : callback {
        explicit function_callback(std::function<void()> function) : work(std::move(function)) {}
        void run() noexcept override { work(); }

        std::function<void()> work;
    };

    void add_thread();
    void run_thread();
    [[nodiscard]] bool await_callback(std::unique_lock<std::mutex>& lock);
    void run_first(std::unique_lock<std::mutex>& lock);
    void end_this_thread();
    [[nodiscard]] std::list<std::thread>::iterator find_this_thread() noexcept;

    const mode mode_;
    std::atomic<bool> is_started_ = false;
    std::atomic<bool> is_in_batch_ = false;

    std::mutex mutex_;  // Guards the members below.
    std::condition_variable has_changed_;
    shared_list<callback> waiting_;
    std::list<std::thread> threads_;
    std::thread ended_thread_;  // Joined by the next thread that exits, or by stop().
    std::size_t idle_threads_ = 0;
    std::size_t running_ = 0;
    clock::time_point last_ended_at_{};  // When a callback last returned.
    bool is_stopped_ = false;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
