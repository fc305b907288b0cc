#pragma once

// Runs the user's code for the I/O thread, which must never wait for it.
//
//     queue.start();
//     queue.post([] { may_be_slow(); });
//
// A queue that is `in_order` has one thread. An `independent` one adds threads while callbacks are slow, so that none
// waits long for another. Those threads end when they are idle. Thread-safe.

#include <condition_variable>
#include <list>

#include <tranca/detail/util/shared_list.hpp>
#include <tranca/detail/util/threads.hpp>

namespace tranca::inline v2::detail {

class callback {
public:
    virtual ~callback() = default;
    virtual void run() noexcept = 0;

    // For the queue.
    std::shared_ptr<callback> next_in_list{};
    clock::time_point posted_at{};
};

/// Its threads share ownership, since a callback may destroy the client.
class callback_queue : public std::enable_shared_from_this<callback_queue> {
public:
    enum class mode { in_order, independent };

    explicit callback_queue(mode chosen) noexcept : mode_(chosen) {}

    /// Starts the first thread, if that is not done yet. Throws errc::no_resources.
    void start();

    /// The queue must have been started, and must not have this callback yet.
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

    /// Has any callback not ended? Always false inside a callback, which cannot wait for itself.
    [[nodiscard]] bool has_work() noexcept;

    /// Runs what is left, and ends the threads.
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

    std::mutex mutex_;  // guards all below
    std::condition_variable has_changed_;
    shared_list<callback> waiting_;
    std::list<std::thread> threads_;
    std::thread ended_thread_;  // the next one that ends joins it
    std::size_t idle_threads_ = 0;
    std::size_t running_ = 0;
    clock::time_point last_ended_at_{};  // of any callback
    bool is_stopped_ = false;
};

}  // namespace tranca::inline v2::detail
