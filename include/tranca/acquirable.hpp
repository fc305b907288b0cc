#pragma once

// The four ways to acquire a lock. All locks and semaphores share them.
// docs/reference.md describes the options, URLs, errors and permissions.

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <memory>
#include <stop_token>
#include <utility>

#include <tranca/command.hpp>
#include <tranca/error.hpp>
#include <tranca/guard.hpp>
#include <tranca/inspect.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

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
class TRANCA_API acquirable {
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

    /// Waits for as long as `wait`, rounded up to milliseconds; zero or less: one attempt.
    template <class Rep, class Period>
    [[nodiscard]] guard try_acquire_for(std::chrono::duration<Rep, Period> wait, std::stop_token stop = {}) const {
        return try_acquire_until(detail::deadline_after(detail::ceil_milliseconds(wait)), std::move(stop));
    }

    /// Waits until `deadline`; one in the past: one attempt.
    [[nodiscard]] guard try_acquire_until(clock::time_point deadline, std::stop_token stop = {}) const;

    /// The same for any other clock. If that clock is set back, the wait goes on at the end of the queue.
    template <class Clock, class Duration>
    [[nodiscard]] guard try_acquire_until(std::chrono::time_point<Clock, Duration> deadline,
                                          const std::stop_token& stop = {}) const {
        for (;;) {
            auto held = try_acquire_for(detail::time_left_until(deadline), stop);
            if (!held.empty() || stop.stop_requested() || detail::time_left_until(deadline).count() <= 0) return held;
        }
    }

    /// Who holds it, and how many wait? One round trip for each key. Throws error.
    /// A multi_mutex lists the holders and waiters of all its names. A quorum_mutex shows what a majority has.
    [[nodiscard]] lock_state inspect() const;

    /// Its key in Redis; of a multi_mutex, that of the first name in their sorted order. No I/O.
    [[nodiscard]] const key& main_key() const noexcept;

    void lock() const = delete;         // std::lock_guard and its like need a tranca::lockable{primitive}
    void unlock() const = delete;       // see tranca::lockable
    bool try_lock() const = delete;     // see tranca::lockable
    void lock_shared() const = delete;  // std::shared_lock needs a tranca::lockable{primitive}

protected:
    explicit acquirable(std::shared_ptr<const detail::lock> impl) noexcept;

private:
    friend struct detail::internals;

    std::shared_ptr<const detail::lock> impl_;
    std::shared_ptr<void> event_scope_;  // see client_state::open_event_scope()
};

}  // namespace tranca::inline v2
