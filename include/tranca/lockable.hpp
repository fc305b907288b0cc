#pragma once

/// @file
/// An adapter for std::lock_guard, std::unique_lock and std::scoped_lock.

#include <cassert>
#include <chrono>
#include <memory>
#include <type_traits>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/detail/renewal/lockable_state.hpp>
#include <tranca/detail/system/exit_detection.hpp>
#include <tranca/renewing_guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

class counting_semaphore;
class read_lock;
class read_write_lock;

/// Adapts a lock for std::lock_guard, std::unique_lock and std::scoped_lock. Those cannot extend a lease, so the
/// adapter renews it with a renewing_guard.
///
/// @code
/// tranca::lockable stock{tranca::px_lock{connection, "stock"}};
/// const std::lock_guard held{stock};
/// do_work();
/// stock.require();  // Throws lease_lost if the lease has ended.
/// write_to_storage("stock");
/// @endcode
///
/// require() reads only the local clock, so it misses a restart or failover until the next renewal, and the lease can
/// still expire before the write. To reject such a write, use a renewing_guard with fence() or commit().
///
/// Threads may share an object of this class. They take turns in FIFO order before they contact Redis, so a holder
/// whose lease has ended never releases that of another thread. During an outage, they therefore also fail one after
/// another, which only the timed functions bound. Like std::mutex, the adapter is not reentrant and cannot be copied or
/// moved.
///
/// Because leases are renewed, **nested guards in opposite orders deadlock forever**. Use a multi_lock, or always lock
/// the adapters in the same order. One std::scoped_lock over several contended adapters can nearly livelock.
///
/// While threads wait for their turn, the adapter leaves the lock free for a tenth of each hold, and at most 10 ms, so
/// that other processes get it too. Holds of up to a millisecond leave no such gap, and try_lock() ignores it. A single
/// thread that locks the adapter in a loop must pause by itself.
///
/// An event handler must not wait for the adapter that it is told about, whose thread may still have its turn.
///
/// A forked child starts afresh, without the hold of its parent. It must not unlock that hold once it has locked the
/// adapter itself. With libc++, std::condition_variable_any terminates the program if relocking throws.
class lockable {
public:
    /// Wraps a lock, without contacting Redis.
    ///
    /// @param primitive Any exclusive lock. Semaphores and read locks do not compile, because taking turns would limit
    ///     them to one holder.
    /// @throws error with errc::invalid_argument if a renewing_guard cannot use the lock's connection.
    template <class Lock, class = std::enable_if_t<std::is_base_of_v<acquirable, Lock>>>
    explicit lockable(Lock primitive) {
        static_assert(!std::is_base_of_v<counting_semaphore, Lock>,
                      "a semaphore has several holders, so use its guard");
        static_assert(!std::is_same_v<Lock, read_lock>, "a read lock has several holders, so use its guard");
        static_cast<void>(&detail::os::is_loading_thread_watched<Lock>);
        state_ = new detail::lockable_state{std::make_unique<Lock>(std::move(primitive))};
    }

    /// Rejects a whole read_write_lock at compile time, because only one of its sides is exclusive.
    template <class Lock, std::enable_if_t<std::is_same_v<Lock, read_write_lock>, int> = 0>
    explicit lockable(const Lock&) {
        static_assert(!std::is_same_v<Lock, read_write_lock>, "pass its write() side, and use a guard for read()");
    }

    lockable(const lockable&) = delete;
    lockable& operator=(const lockable&) = delete;

    /// Releases the lock if the calling thread has locked it. The lease of another thread is left to expire, because
    /// exit() destroys a static adapter while that thread may still be working. It may finish its call and unlock.
    ~lockable() { detail::lockable_state::dispose(state_, this); }

    /// Waits for as long as the lock is busy.
    /// @throws error as acquirable::acquire() does.
    void lock() {
        [[maybe_unused]] const bool is_held = try_lock_until((clock::time_point::max)());
        assert(is_held);
    }

    /// Makes a single attempt ahead of any waiting threads, and returns whether it has acquired the lock. Returns false
    /// at once if another thread holds the adapter or is acquiring it.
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
        return state_->try_lock_until({deadline, detail::never_stop{}});
    }

    /// Releases the lock, which the caller must hold, as the destructor of a guard does, so a failure or a lost
    /// lease is reported only as an event.
    void unlock() noexcept { state_->end_turn(); }

    /// Checks without a round trip that the calling thread has locked the adapter, and that its lease has not ended.
    /// std::unique_lock::owns_lock() cannot tell, and stays true after a loss.
    /// @throws lease_lost if the check fails, as it does on a thread that has only been handed a std::unique_lock.
    void require() const { state_->require(); }

private:
    detail::lockable_state* state_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
