#pragma once

/// @file
/// Non-blocking acquire and release for any event loop or coroutine library.

#include <tranca/managed/detail/config.hpp>

#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/recursive_mutex.hpp>

/// Non-blocking operations for any event loop or coroutine library. If you use Asio, see asio.hpp instead.
///
/// @code
/// #include <poll.h>
///
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// tranca::managed::async::event_queue events;
/// const auto on_acquired = [](std::exception_ptr failure, tranca::managed::async::guard held) {
///     if (failure) std::rethrow_exception(failure);
///     if (held) do_work();
/// };
/// tranca::managed::async::acquire(invoices, 5s, events.executor(), on_acquired);
///
/// pollfd ready{events.descriptor(), POLLIN, 0};  // Normally, your event loop watches this descriptor.
/// if (poll(&ready, 1, -1) == 1) events.run();
/// @endcode
///
/// A single I/O thread serves all waits of a client. Each operation completes exactly once, on the caller's executor.
/// An acquire that follows a release by the same client never finds the lock busy just because that release is still in
/// flight.
///
/// The client's destructor posts all pending completions, except those of acquires and repeated releases that start
/// after destruction has begun. It also waits for up to endpoint::command_timeout until background releases have been
/// sent. Destroy guards before their client, because a guard that outlives it has to block in the same way.
namespace tranca::inline TRANCA_ABI::managed::async {

/// A function that schedules its argument on the application's event loop.
///
/// The executor is called on a library thread. If it blocks, it delays the client's later completions and events, but
/// not lease renewal. Anything that a custom executor refers to must outlive the client, whereas an event_queue or an
/// Asio loop may be destroyed first.
using executor = std::function<void(std::function<void()>)>;

/// A guard whose destructor does not block, because the client's I/O thread sends the release.
///
/// The accessors and the thread safety are those of managed::guard.
class TRANCA_API [[nodiscard("discarding a guard releases the lock immediately")]] guard
    : private tranca::managed::guard {
public:
    guard() noexcept = default;

    /// Takes over the lock of a blocking guard, without contacting Redis.
    explicit guard(tranca::managed::guard held) noexcept : tranca::managed::guard(std::move(held)) {}

    /// Takes over the lock of another guard, which becomes empty.
    guard(guard &&) noexcept = default;

    /// Releases the current lock in the background, and takes over that of `other`.
    guard& operator=(guard&& other) noexcept;

    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;

    /// Calls release().
    ~guard() { release(); }

    /// Returns whether the lock is held and its lease is still valid.
    using tranca::managed::guard::operator bool;

    /// Returns true if the guard never acquired anything, or was moved from.
    using tranca::managed::guard::empty;

    /// Returns the fencing token, if the lock has one.
    using tranca::managed::guard::fence;

    /// Returns a stop token that is triggered when the lease is lost.
    using tranca::managed::guard::lost;

    /// Returns the numbers of the permits of a numbered semaphore.
    using tranca::managed::guard::permit_numbers;

    /// Returns the number of replicas that acknowledged the grant.
    using tranca::managed::guard::replicas;

    /// Returns the time at which the guard turns false unless the lease is renewed.
    using tranca::managed::guard::safe_until;

    /// Releases the lock in the background. This blocks only if the client has been destroyed.
    void release() noexcept { release_in_background(); }

    /// Releases the lock in the background, and reports the outcome.
    ///
    /// @param where The executor on which `done` runs.
    /// @param done Receives the outcome.
    /// @throws error with errc::no_resources if the callback thread cannot be started. The lock is then still held.
    void release(executor where, std::function<void(release_result)> done);

    /// Moves the lock into a managed::guard, whose destructor may block. This does not contact Redis.
    [[nodiscard]] tranca::managed::guard to_blocking()&& noexcept { return std::move(*this); }
};

/// The completion handler of acquire(). `failure` is null unless the operation failed. If it is null and the guard is
/// empty, the lock stayed busy until the timeout or the wait was canceled.
using completion = std::function<void(std::exception_ptr failure, guard held)>;

/// Starts to acquire a lock or semaphore, and returns immediately.
///
/// @param primitive The lock or semaphore to acquire.
/// @param wait The timeout. Zero or less makes a single attempt, and `milliseconds::max()` waits indefinitely.
/// @param where The executor on which `done` runs.
/// @param done Receives the guard or the failure.
/// @param stop Cancels the wait. A lock that is granted at the same moment is released before `done` runs.
/// @throws error with errc::no_resources if a thread or file descriptor cannot be created, or with
///     errc::invalid_argument if `primitive` refers to a recursive_mutex.
TRANCA_API void acquire(const acquirable& primitive, timespan wait, executor where, completion done,
                        std::stop_token stop = {});

/// Acquires a lock or semaphore in a coroutine, as in `co_await tranca::managed::async::acquire(lock, 5s, executor)`.
///
/// @param primitive The lock or semaphore to acquire.
/// @param wait The timeout. Zero or less makes a single attempt, and `milliseconds::max()` waits indefinitely.
/// @param where The executor on which the coroutine resumes.
/// @param stop Cancels the wait.
/// @return an awaitable that yields the guard or throws the failure. The guard is empty if the lock stayed busy or the
///     wait was canceled.
[[nodiscard]] inline auto acquire(const acquirable& primitive, timespan wait, executor where,
                                  std::stop_token stop = {}) {
    struct awaitable {
        acquirable primitive;
        milliseconds wait;
        executor where;
        std::stop_token stop;
        std::exception_ptr failure{};
        guard held{};

        [[nodiscard]] bool await_ready() const noexcept { return false; }
        void await_suspend(std::coroutine_handle<> waiting) {
            // Once acquire() has begun, the coroutine may resume on another thread and destroy this object.
            auto post = std::move(where);
            async::acquire(
                acquirable{primitive}, wait, std::move(post),
                [this, waiting](std::exception_ptr reason, guard granted) {
                    failure = std::move(reason);
                    held = std::move(granted);
                    waiting.resume();
                },
                std::stop_token{stop});
        }
        [[nodiscard]] guard await_resume() {
            if (failure) std::rethrow_exception(failure);
            return std::move(held);
        }
    };
    return awaitable{primitive, wait, std::move(where), std::move(stop)};
}

/// Deleted because a recursive_mutex is owned by a thread, and an asynchronous operation is not tied to one.
void acquire(const recursive_mutex&, timespan, auto&&...) = delete;

/// Queues completions for any event loop that can watch a file descriptor, such as epoll, libuv, libevent, GLib or Qt.
///
/// This class is thread-safe. After fork(), the child process must create its own queue.
class TRANCA_API event_queue {
public:
    /// Creates an empty queue.
    /// @throws error with errc::no_resources if the process has run out of file descriptors.
    event_queue();

    /// Discards the pending completions, which releases their locks.
    ~event_queue();

    event_queue(const event_queue&) = delete;
    event_queue& operator=(const event_queue&) = delete;

    /// Returns a file descriptor that is readable while completions are pending. Do not read from it or close it.
    [[nodiscard]] int descriptor() const noexcept;

    /// Runs the completions that are currently pending, on the calling thread. If one of them throws, the exception
    /// propagates and the rest stay queued for the next call.
    ///
    /// @return the number of completions that ran.
    std::size_t run();

    /// Returns an executor that adds completions to this queue. It may outlive the queue, in which case completions are
    /// discarded and their locks are released.
    [[nodiscard]] async::executor executor() const;

private:
    struct state;
    std::shared_ptr<state> state_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::async
