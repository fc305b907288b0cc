#pragma once

/// @file
/// An adapter for std::unique_lock, std::scoped_lock and std::shared_lock.

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include <tranca/error.hpp>
#include <tranca/managed/acquirable.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class shared_mutex;

/// Adapts a lock or semaphore for std::unique_lock and std::scoped_lock, and a shared_mutex also for std::shared_lock.
///
/// @code
/// tranca::managed::lockable stock{tranca::managed::mutex{redis, "stock"}};
/// const std::scoped_lock held{stock};
/// do_work();
/// stock.require();  // Throws lease_lost if the lease has ended.
/// write_to_storage("stock");
/// @endcode
///
/// This class is thread-safe. Each thread's acquisitions form a stack, and unlock(), lost() and require() refer to the
/// calling thread's most recent one. Another thread may unlock, as a resumed coroutine does, but lost() and require()
/// work only on the thread that locked. As with std::mutex, the next owner may destroy the object before the previous
/// unlock() has returned.
///
/// **Limits**
/// - `std::unique_lock::owns_lock()` stays true after the lease is lost, so use lost() or require() instead.
/// - If coroutines or fibers share the object, unlock() may release the wrong lease. They should use a guard.
/// - Unless it wraps a recursive_mutex, the lock is not reentrant. Locking a mutex twice on one thread deadlocks, and
///   so does a std::scoped_lock over two adapters for the same mutex.
/// - A std::scoped_lock over several adapters is slow under contention, because it relies on try_lock(), which fails
///   while anyone is waiting. After repeated failures, unlock() backs off for the time of up to 128 round trips. Prefer
///   a multi_mutex, which queues instead.
/// - std::condition_variable_any is not supported, because each wait would release and reacquire over the network.
class TRANCA_API lockable {
public:
    /// Wraps any lock or semaphore, without contacting Redis.
    explicit lockable(acquirable primitive) : exclusive_(std::move(primitive)) {}

    /// Wraps a shared_mutex for both exclusive and shared locking, without contacting Redis.
    explicit lockable(const shared_mutex& primitive);

    lockable(const lockable&) = delete;
    lockable& operator=(const lockable&) = delete;

    /// Releases the locks that the calling thread has taken. Those of other threads are left to expire, because exit()
    /// destroys a static adapter while they may still be working.
    ~lockable();

    /// Waits without a deadline until the lock is acquired.
    /// @throws error as acquirable::acquire() does.
    void lock() { keep(exclusive_.acquire(), mode::exclusive); }

    /// Makes a single attempt, and returns whether the lock was acquired.
    /// @throws error as acquirable::try_acquire() does.
    [[nodiscard]] bool try_lock();

    /// Waits for up to `wait`, and returns whether the lock was acquired. Zero or less makes a single attempt.
    /// @throws error as acquirable::try_acquire_for() does.
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_for(std::chrono::duration<Rep, Period> wait) {
        return keep(exclusive_.try_acquire_for(wait), mode::exclusive);
    }

    /// Waits until `deadline` on any clock, and returns whether the lock was acquired.
    /// @throws error as acquirable::try_acquire_until() does.
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> deadline) {
        return keep(exclusive_.try_acquire_until(deadline), mode::exclusive);
    }

    /// Releases the calling thread's most recent lock, in at most one round trip. This cannot throw, so a failure, or a
    /// lock that turns out to be gone, is reported only as an event.
    ///
    /// If this thread holds nothing, the call releases another thread's lease. It chooses an expired one if there is
    /// one, and otherwise the most recent.
    void unlock() noexcept { release(mode::exclusive); }

    /// Waits without a deadline until the lock is acquired for reading.
    /// @throws error as lock() does, or with errc::invalid_argument unless this object wraps a shared_mutex.
    void lock_shared() { keep(readers().acquire(), mode::shared); }

    /// Makes a single attempt, and returns whether the lock was acquired for reading.
    /// @throws error as try_lock() does, or with errc::invalid_argument unless this object wraps a shared_mutex.
    [[nodiscard]] bool try_lock_shared() { return keep(readers().try_acquire(), mode::shared); }

    /// Waits for up to `wait`, and returns whether the lock was acquired for reading.
    /// @throws error as try_lock_for() does, or with errc::invalid_argument unless this object wraps a shared_mutex.
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_shared_for(std::chrono::duration<Rep, Period> wait) {
        return keep(readers().try_acquire_for(wait), mode::shared);
    }

    /// Waits until `deadline` on any clock, and returns whether the lock was acquired for reading.
    /// @throws error as try_lock_until() does, or with errc::invalid_argument unless this object wraps a shared_mutex.
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_shared_until(std::chrono::time_point<Clock, Duration> deadline) {
        return keep(readers().try_acquire_until(deadline), mode::shared);
    }

    /// Releases a read lock, which is chosen in the same way as for unlock().
    void unlock_shared() noexcept { release(mode::shared); }

    /// Returns the guard::lost() stop token of the calling thread's lock, or an empty stop token if it holds none.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Checks that the calling thread holds the lock and that its lease is valid, without contacting Redis.
    /// @throws lease_lost if the check fails.
    void require() const;

private:
    enum class mode { exclusive, shared };
    struct holder {
        std::uint64_t thread;  // Unlike a std::thread::id, this number is never reused.
        mode how;
        guard held;
    };

    [[nodiscard]] const acquirable& readers() const;
    [[nodiscard]] guard take(mode how) noexcept;
    bool keep(guard held, mode how);
    void release(mode how) noexcept;

    acquirable exclusive_;
    std::optional<acquirable> shared_;
    mutable std::mutex mutex_;     // Protects holders_.
    std::vector<holder> holders_;  // Ordered from newest to oldest.
};

}  // namespace tranca::inline TRANCA_ABI::managed
