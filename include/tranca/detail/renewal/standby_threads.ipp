#pragma once

#include <tranca/detail/renewal/standby_threads.hpp>

#include <algorithm>
#include <atomic>
#include <iterator>

#include <tranca/detail/system/threads.hpp>
#include <tranca/detail/util/scope_exit.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

// The spare thread that has most recently exited because no guard reserved it, and that still has to be joined. The
// join happens when the next spare exits, when any connection calls end_spares(), or at process exit.
//
// If the thread were detached, dlclose() could unload the code that it is still running. If only its own connection
// joined it, ThreadSanitizer would report a thread leak in every program that never destroys its connection.
inline std::atomic<standby_thread*> last_ended_spare{nullptr};

inline void join_and_delete(standby_thread* ended) noexcept {
    if (ended == nullptr) return;
    const bool is_inherited = ended->process != os::cached_process_id();
    // If the main thread has ended with pthread_exit(), a spare can be the last thread of the process. That spare then
    // runs exit(), and must not join itself.
    const bool is_caller = ended->thread.get_id() == std::this_thread::get_id();
    if (is_inherited || is_caller) {
        static std::atomic<standby_thread*> leaked{nullptr};  // Keeps leak detectors quiet.
        leaked = ended;
        return;
    }
    ended->thread.join();
    delete ended;
}

TRANCA_INLINE standby_threads::reservation standby_threads::reserve(clock::time_point due, std::pair<int, int> priority,
                                                                    std::function<void()> work) {
    std::unique_lock lock{mutex_};
    const auto spare =
        std::find_if(spares_.rbegin(), spares_.rend(), [&](auto& each) { return each->priority == priority; });
    if (spare != spares_.rend()) {
        auto reserved = std::move(*spare);
        spares_.erase(std::next(spare).base());
        reserved->work = std::move(work);
        set_due(*reserved, due);
        return reserved;
    }
    spares_.reserve(max_spares_);  // Allocates now, because call_off() must not throw.
    lock.unlock();

    static const scope_exit at_exit{[] { join_and_delete(last_ended_spare.exchange(nullptr)); }};
    auto reserved = std::make_unique<standby_thread>();
    reserved->work = std::move(work);
    reserved->due = due;
    reserved->priority = priority;
    reserved->thread = os::start_thread_without_signals([this, self = reserved.get()] { run(*self); });
    return reserved;
}

TRANCA_INLINE void standby_threads::start_now(standby_thread& reserved) noexcept {
    const std::lock_guard lock{mutex_};
    set_due(reserved, (clock::time_point::min)());
}

TRANCA_INLINE void standby_threads::call_off(reservation reserved) noexcept {
    constexpr std::chrono::seconds longest_idle_time{1};
    std::unique_lock lock{mutex_};
    if (reserved->has_started || spares_.size() >= max_spares_ || !os::may_keep_idle_threads) {
        lock.unlock();
        return finish(std::move(reserved));
    }
    reserved->work = nullptr;
    // The spare does not sleep past the time of the canceled renewal. The next guard with the same TTL has its first
    // renewal after that time, and so can reserve the thread without waking it.
    set_due(*reserved, (std::min)(reserved->due, clock::now() + longest_idle_time));
    spares_.push_back(std::move(reserved));
}

TRANCA_INLINE void standby_threads::finish(reservation reserved) noexcept {
    start_now(*reserved);
    const bool is_caller = reserved->thread.get_id() == std::this_thread::get_id();
    if (is_caller) reserved->thread.detach();
    else reserved->thread.join();
}

TRANCA_INLINE void standby_threads::end_spares() noexcept {
    std::unique_lock lock{mutex_};
    max_spares_ = 0;
    auto ending = std::exchange(spares_, {});
    lock.unlock();
    for (auto& each : ending)
        finish(std::move(each));
    join_and_delete(last_ended_spare.exchange(nullptr));
}

TRANCA_INLINE void standby_threads::run(standby_thread& self) {
    std::unique_lock lock{mutex_};
    while (clock::now() < self.due) {
        self.wakes_at = self.due;
        self.changed.wait_until(lock, self.wakes_at);
    }

    const auto spare = std::find_if(spares_.begin(), spares_.end(), [&](auto& each) { return each.get() == &self; });
    if (spare != spares_.end()) {
        auto* const previous = last_ended_spare.exchange(spare->release());
        spares_.erase(spare);
        lock.unlock();
        return join_and_delete(previous);
    }

    self.has_started = true;
    // The work is moved to the stack because it may destroy its guard, and thereby `self` and this object.
    const auto work = std::move(self.work);
    lock.unlock();
    if (work) work();
}

// The thread is woken only if `due` is earlier than its planned wake-up. Otherwise, it wakes as planned, finds the new
// time, and goes back to sleep.
TRANCA_INLINE void standby_threads::set_due(standby_thread& sleeper, clock::time_point due) noexcept {
    sleeper.due = due;
    if (due < sleeper.wakes_at) sleeper.changed.notify_one();
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
