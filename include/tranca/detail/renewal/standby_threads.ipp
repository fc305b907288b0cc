#pragma once

#include <tranca/detail/renewal/standby_threads.hpp>

#include <algorithm>
#include <iterator>
#include <new>

#include <tranca/detail/system/threads.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE standby_threads::reservation standby_threads::reserve(clock::time_point due, std::function<void()> work) {
    const auto priority = os::priority_of_this_thread();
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
    lock.unlock();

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
    constexpr std::size_t max_spares = os::may_keep_idle_threads ? 100 : 0;
    constexpr std::chrono::seconds longest_idle_time{1};
    try {
        const std::lock_guard lock{mutex_};
        if (!reserved->has_started && spares_.size() < max_spares) {
            auto& spare = *spares_.emplace_back(std::move(reserved));
            spare.work = nullptr;
            set_due(spare, (std::min)(spare.due, clock::now() + longest_idle_time));
            return;
        }
    } catch (const std::bad_alloc&) {
        // The thread ends instead.
    }
    finish(std::move(reserved));
}

TRANCA_INLINE void standby_threads::finish(reservation reserved) noexcept {
    start_now(*reserved);
    const bool is_caller = reserved->thread.get_id() == std::this_thread::get_id();
    if (is_caller) reserved->thread.detach();
    else reserved->thread.join();
}

TRANCA_INLINE void standby_threads::end_spares() noexcept {
    std::unique_lock lock{mutex_};
    auto ending = std::exchange(spares_, {});
    lock.unlock();
    for (auto& each : ending)
        finish(std::move(each));
}

TRANCA_INLINE void standby_threads::run(standby_thread& self) {
    std::unique_lock lock{mutex_};
    while (clock::now() < self.due) {
        self.wakes_at = self.due;
        self.changed.wait_until(lock, self.wakes_at);
    }

    // A spare thread removes itself, because nobody would join it if the connection is never destroyed.
    const auto spare = std::find_if(spares_.begin(), spares_.end(), [&](auto& each) { return each.get() == &self; });
    if (spare != spares_.end()) {
        self.thread.detach();
        spares_.erase(spare);
        return;
    }

    self.has_started = true;
    const auto work = std::move(self.work);  // The work may destroy its guard, and with that `self` and this object.
    lock.unlock();
    if (work) work();
}

// A later time needs no wake-up, because the thread then finds that it has woken too early.
TRANCA_INLINE void standby_threads::set_due(standby_thread& sleeper, clock::time_point due) noexcept {
    sleeper.due = due;
    if (due < sleeper.wakes_at) sleeper.changed.notify_one();
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
