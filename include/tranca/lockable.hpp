#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include <tranca/acquirable.hpp>
#include <tranca/error.hpp>

namespace tranca::inline v2 {

class shared_mutex;

/// A lock or semaphore for std::unique_lock and std::scoped_lock; a shared_mutex also for std::shared_lock.
///
///     tranca::lockable stock{tranca::mutex{redis, "stock"}};
///     std::scoped_lock held{stock};
///     stock.require();                 // throws lease_lost if the lease has ended: before the step that matters
///
/// Guarantees
/// - After lock() the calling thread holds it. unlock() never throws, and reports a failure as an event.
/// - Each thread's locks form a stack: unlock(), lost() and require() refer to its most recent one.
/// - As with std::mutex, the next owner may destroy the object before the previous unlock() has returned.
/// - Any thread may unlock, as a resumed coroutine does. lost() and require() know only the thread that locked.
///
/// Not guaranteed
/// - That std::unique_lock::owns_lock() notices a loss: it stays true. Ask lost() or require().
/// - That unlock() ends the right lease if coroutines or fibers share the object; they should keep a tranca::guard.
///   A thread without a lock of its own ends an expired lease if there is one, and otherwise the most recent one.
/// - Recursion, unless it wraps a recursive_mutex: a second lock() by the same thread waits for itself. So does
///   std::scoped_lock over two lockables of one name.
/// - Speed with std::scoped_lock over several of them: it tries and backs off, and a try fails while anybody waits.
///   After repeated failures unlock() pauses, for up to 128 round trips. A multi_mutex queues for them instead.
/// - A use with std::condition_variable_any: a wait would release and acquire over the network.
class TRANCA_API lockable {
public:
    /// Any lock or semaphore. No I/O.
    explicit lockable(acquirable primitive) : exclusive_(std::move(primitive)) {}

    /// For readers and writers. No I/O.
    explicit lockable(const shared_mutex& primitive);
    lockable(const lockable&) = delete;
    lockable& operator=(const lockable&) = delete;

    /// Waits until it is held. Throws as acquirable::acquire().
    void lock() { keep(exclusive_.acquire(), mode::exclusive); }

    /// One attempt. Throws as acquirable::try_acquire().
    [[nodiscard]] bool try_lock();

    /// Waits for as long as `wait`; zero or less: one attempt.
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_for(std::chrono::duration<Rep, Period> wait) {
        return keep(exclusive_.try_acquire_for(wait), mode::exclusive);
    }

    /// Waits until a point in time of any clock.
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> deadline) {
        return keep(exclusive_.try_acquire_until(deadline), mode::exclusive);
    }

    /// Releases what this thread has locked, or else what another thread has locked. Up to one round trip.
    void unlock() noexcept { release(mode::exclusive); }

    /// Waits until it is held for reading. All shared forms throw errc::invalid_argument unless the lockable was
    /// constructed from a shared_mutex.
    void lock_shared() { keep(readers().acquire(), mode::shared); }

    /// See try_lock().
    [[nodiscard]] bool try_lock_shared() { return keep(readers().try_acquire(), mode::shared); }

    /// See try_lock_for().
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_shared_for(std::chrono::duration<Rep, Period> wait) {
        return keep(readers().try_acquire_for(wait), mode::shared);
    }

    /// See try_lock_until().
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_shared_until(std::chrono::time_point<Clock, Duration> deadline) {
        return keep(readers().try_acquire_until(deadline), mode::shared);
    }

    /// See unlock().
    void unlock_shared() noexcept { release(mode::shared); }

    /// guard::lost() of this thread's guard. An empty token if this thread holds nothing. No I/O.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Throws lease_lost unless this thread holds it and the lease lasts. No I/O.
    void require() const;

private:
    enum class mode { exclusive, shared };
    struct holder {
        std::uint64_t thread;  // never reused, unlike a std::thread::id
        mode how;
        guard held;
    };

    [[nodiscard]] const acquirable& readers() const;
    [[nodiscard]] guard take(mode how) noexcept;
    bool keep(guard held, mode how);
    void release(mode how) noexcept;

    acquirable exclusive_;
    std::optional<acquirable> shared_;
    mutable std::mutex mutex_;     // guards holders_
    std::vector<holder> holders_;  // the latest first
};

}  // namespace tranca::inline v2
