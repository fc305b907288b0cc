#pragma once

// The four ways to acquire a lock. All locks and semaphores share them.

#include <chrono>
#include <memory>
#include <stop_token>
#include <utility>

#include <tranca/command.hpp>
#include <tranca/error.hpp>
#include <tranca/guard.hpp>
#include <tranca/options.hpp>

namespace tranca {

namespace detail {
class lock;
}  // namespace detail

/// What every lock and semaphore can do.
///
///     if (tranca::guard held = lock.try_acquire_for(5s)) work();       // false: not free within 5 s
///
/// Guarantees
/// - If the lock is taken, you get an empty guard. A failure throws an error that names the key.
/// - A wait ends by its deadline, or command_timeout later if Redis does not reply. It goes on while Redis restarts,
///   hangs, fails over, or replies with temporary errors.
/// - Looking a name up and connecting end at the deadline, too. A very short wait gets a quarter of a second for them.
/// - A wait that is stopped leaves nothing behind.
///
/// Not guaranteed
/// - That a thread survives pthread_cancel() inside the library: the process aborts. Use a stop token.
/// - That a thread which outlives main() can go on. Once a static client is destroyed, it must catch errc::stopped.
///
/// Cheap to copy, thread-safe, and holds nothing itself.
class acquirable {
public:
    acquirable(const acquirable&) = default;
    acquirable(acquirable&&) = default;
    acquirable& operator=(const acquirable&) = default;
    acquirable& operator=(acquirable&&) = default;
    ~acquirable();

    /// Waits for as long as it takes. Throws errc::stopped on a stop request (the other forms return an empty guard
    /// then). Throws error if Redis was never reached. Later outages are reported as event::kind::server_unavailable.
    [[nodiscard]] guard acquire(std::stop_token stop = {}) const;

    /// One attempt. Throws error if Redis is unavailable.
    [[nodiscard]] guard try_acquire() const;

    /// Waits for as long as `wait`, rounded up to milliseconds; zero: one attempt. Throws errc::invalid_argument if it
    /// is negative.
    template <class Rep, class Period>
    [[nodiscard]] guard try_acquire_for(std::chrono::duration<Rep, Period> wait, std::stop_token stop = {}) const {
        const auto rounded = ceil_milliseconds(wait);
        detail::require_not_negative(rounded, "the wait");
        return try_acquire_until(deadline_after(rounded), std::move(stop));
    }

    /// Waits until `deadline`; one in the past: one attempt.
    [[nodiscard]] guard try_acquire_until(clock::time_point deadline, std::stop_token stop = {}) const;

    /// Its key in Redis. No I/O.
    [[nodiscard]] const key& main_key() const noexcept;

    void lock() const = delete;         // std::lock_guard and its like need a tranca::lockable{primitive}
    void unlock() const = delete;       // see tranca::lockable
    bool try_lock() const = delete;     // see tranca::lockable
    void lock_shared() const = delete;  // std::shared_lock needs a tranca::lockable{primitive}

    /// For the library.
    [[nodiscard]] const std::shared_ptr<const detail::lock>& impl() const noexcept { return impl_; }

protected:
    explicit acquirable(std::shared_ptr<const detail::lock> impl) noexcept;

private:
    std::shared_ptr<const detail::lock> impl_;
};

}  // namespace tranca
