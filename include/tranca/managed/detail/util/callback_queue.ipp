#include <tranca/managed/detail/util/callback_queue.hpp>

#include <algorithm>
#include <cassert>
#include <utility>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

// Another thread takes over a queued callback if no callback has returned for this long.
constexpr milliseconds max_callback_stall{2};

// Another thread also takes over a callback that has been queued for this long.
constexpr milliseconds max_callback_delay{50};

void callback_queue::start() {
    if (is_started_) return;
    const std::lock_guard lock{mutex_};
    if (!is_started_) add_thread();
    is_started_ = true;
}

void callback_queue::post(std::shared_ptr<callback> work) noexcept {
    const auto self = shared_from_this();  // The callback may destroy the client before this function returns.
    if (mode_ == mode::independent) work->posted_at = clock::now();
    std::unique_lock lock{mutex_};
    const bool must_wake = waiting_.empty() && !is_in_batch_;
    waiting_.push(std::move(work));
    lock.unlock();
    if (must_wake) has_changed_.notify_one();
}

void callback_queue::end_batch() noexcept {
    is_in_batch_ = false;
    std::unique_lock lock{mutex_};
    const bool must_wake = !waiting_.empty();
    lock.unlock();
    if (must_wake) has_changed_.notify_one();
}

bool callback_queue::has_work() noexcept {
    const std::lock_guard lock{mutex_};
    return (running_ > 0 || !waiting_.empty()) && find_this_thread() == threads_.end();
}

bool callback_queue::is_this_thread() noexcept {
    const std::lock_guard lock{mutex_};
    return find_this_thread() != threads_.end();
}

bool callback_queue::run_next() noexcept {
    assert(is_this_thread());
    std::unique_lock lock{mutex_};
    if (waiting_.empty()) return false;
    run_first(lock);
    return true;
}

void callback_queue::stop() noexcept {
    std::unique_lock lock{mutex_};
    is_stopped_ = true;
    has_changed_.notify_all();
    while (!threads_.empty()) {
        auto thread = std::move(threads_.front());
        threads_.pop_front();
        lock.unlock();
        join_or_detach(thread);
        lock.lock();
    }
    join_or_detach(ended_thread_);
}

// Except for run_thread(), the functions below must be called with mutex_ locked.

void callback_queue::add_thread() {
    std::list<std::thread> added(1);  // Allocated first, so that nothing can fail once the thread is running.
    added.front() = start_thread([self = shared_from_this()] { self->run_thread(); });
    threads_.splice(threads_.end(), added);
    ++idle_threads_;
}

void callback_queue::run_thread() {
    std::unique_lock lock{mutex_};
    while (await_callback(lock)) {
        --idle_threads_;
        while (!waiting_.empty())
            run_first(lock);
        ++idle_threads_;
    }
    --idle_threads_;
    if (!is_stopped_) end_this_thread();
}

// Waits until this thread should run a callback. Returns false if the thread should exit instead.
bool callback_queue::await_callback(std::unique_lock<std::mutex>& lock) {
    const auto is_needed = [&] { return is_stopped_ || !waiting_.empty(); };
    for (;;) {
        if (threads_.size() == 1) has_changed_.wait(lock, is_needed);
        else if (!has_changed_.wait_for(lock, 1s, is_needed) && idle_threads_ > 1) return false;
        if (waiting_.empty() && is_stopped_) return false;
        if (waiting_.empty()) continue;
        const auto posted_at = waiting_.front().posted_at;
        const auto due_at =
            std::min(std::max(posted_at, last_ended_at_) + max_callback_stall, posted_at + max_callback_delay);
        if (running_ == 0 || clock::now() >= due_at) return true;
        has_changed_.wait_until(lock, due_at);
    }
}

void callback_queue::run_first(std::unique_lock<std::mutex>& lock) {
    assert(lock.owns_lock());
    auto work = waiting_.pop();
    // This callback may be slow, so an idle thread must watch the others.
    if (mode_ == mode::independent && idle_threads_ > 0) has_changed_.notify_one();
    try {
        if (mode_ == mode::independent && idle_threads_ == 0 && !is_stopped_) add_thread();
    } catch (const error&) {
        // Without another thread, the other callbacks wait for this one.
    } catch (const std::bad_alloc&) {
        // The thread could not be allocated, which has the same effect.
    }
    ++running_;
    lock.unlock();
    work->run();
    work.reset();
    lock.lock();
    --running_;
    if (mode_ == mode::independent) last_ended_at_ = clock::now();
}

void callback_queue::end_this_thread() {
    join_or_detach(ended_thread_);
    const auto entry = find_this_thread();
    ended_thread_ = std::move(*entry);
    threads_.erase(entry);
}

std::list<std::thread>::iterator callback_queue::find_this_thread() noexcept {
    return std::ranges::find(threads_, std::this_thread::get_id(), &std::thread::get_id);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
