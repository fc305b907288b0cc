#pragma once

/// @file
/// An adapter for std::lock_guard, std::unique_lock and std::scoped_lock.

#include <algorithm>
#include <cassert>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <type_traits>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/renewing_guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

class counting_semaphore;

/// Adapts a lock for std::lock_guard, std::unique_lock and std::scoped_lock. Those cannot extend a lease, so the adapter
/// renews it with a renewing_guard.
///
/// @code
/// tranca::lockable stock{tranca::px_lock{connection, "stock"}};
/// const std::lock_guard held{stock};
/// do_work();
/// stock.require();  // Throws lease_lost if the lease has ended.
/// write_to_storage("stock");
/// @endcode
///
/// For fence(), commit() or renewal_options, use a renewing_guard instead.
///
/// Threads may share an object of this class. They take turns locally before they contact Redis, so a holder whose lease
/// has ended never releases that of another thread. During an outage, they therefore also fail one after another, which
/// only the timed functions bound. Like std::mutex, the adapter is not reentrant and cannot be copied or moved.
///
/// Because leases are renewed, **nested guards in opposite orders deadlock forever**. One std::scoped_lock over all the
/// adapters avoids that, but under contention it is many times slower than a multi_lock.
class lockable {
public:
    /// Wraps a lock, without contacting Redis.
    ///
    /// @param primitive Any lock. Semaphores do not compile, because taking turns would limit them to one holder.
    /// @throws error with errc::invalid_argument if a renewing_guard cannot use the lock's connection.
    template <class Lock, class = std::enable_if_t<std::is_base_of_v<acquirable, Lock>>>
    explicit lockable(Lock primitive) : lock_(std::make_unique<Lock>(std::move(primitive))) {
        static_assert(!std::is_base_of_v<counting_semaphore, Lock>,
                      "a semaphore has several holders, so use its guard");
        detail::guard_renewer::require_thread_safe(lock_->store());
    }

    /// Waits for as long as the lock is busy.
    /// @throws error as acquirable::acquire() does.
    void lock() {
        [[maybe_unused]] const bool is_held = try_lock_until((clock::time_point::max)());
        assert(is_held);
    }

    /// Makes a single attempt, and returns whether it has acquired the lock.
    /// @throws error as acquirable::try_acquire() does.
    [[nodiscard]] bool try_lock() { return try_lock_until(clock::now()); }

    /// Waits for up to `wait`, and returns whether it has acquired the lock.
    /// @throws error as acquirable::try_acquire_for() does.
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_for(std::chrono::duration<Rep, Period> wait) {
        return try_lock_until(detail::deadline_after(detail::ceil_milliseconds(wait)));
    }

    /// Waits until `deadline` on any clock, and returns whether it has acquired the lock.
    /// @throws error as acquirable::try_acquire_until() does.
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> deadline) {
        if (!take_turn(detail::time_left_until(deadline))) return false;
        try {
            held_ = renewing_guard{lock_->try_acquire_until(deadline)};
        } catch (...) {
            unlock();
            throw;
        }
        const bool is_held = !held_.empty();
        if (!is_held) unlock();
        return is_held;
    }

    /// Releases the lock, which the caller must hold, as the destructor of a guard does, so a failure or a lost lease is not reported.
    void unlock() noexcept {
        held_ = {};
        const std::lock_guard lock{mutex_};
        turn_ = {};
        turn_ended_.notify_one();
    }

    /// Checks without a round trip that the calling thread holds the lock, and that its lease has not ended.
    /// std::unique_lock::owns_lock() cannot tell, and stays true after a loss.
    /// @throws lease_lost if the check fails.
    void require() const {
        const std::lock_guard lock{mutex_};
        if (turn_ == std::this_thread::get_id() && held_) return;
        throw lease_lost("this thread does not hold \"" + detail::printable(lock_->store().description()) +
                         "\" or has lost it");
    }

private:
    // This does the work of a std::timed_mutex, which cannot tell require() who its owner is.
    [[nodiscard]] bool take_turn(milliseconds wait) {
        const auto timeout = std::clamp(wait, milliseconds::zero(), detail::longest_duration);
        std::unique_lock lock{mutex_};
        const bool is_free = turn_ended_.wait_for(lock, timeout, [this] { return turn_ == std::thread::id{}; });
        if (is_free) turn_ = std::this_thread::get_id();
        return is_free;
    }

    const std::unique_ptr<const acquirable> lock_;
    mutable std::mutex mutex_;  // Protects turn_.
    std::condition_variable turn_ended_;
    std::thread::id turn_;  // The thread that holds the lock or is acquiring it, and has held_ to itself.
    renewing_guard held_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
