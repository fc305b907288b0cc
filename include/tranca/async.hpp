#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/recursive_mutex.hpp>

/// Locks for programs that must not block: for any event loop, and for any coroutine. With Asio see tranca/asio.hpp.
///
///     tranca::async::event_queue events;                       // poll its descriptor() with the program's others
///     tranca::async::acquire(invoices, 5s, events.executor(), [](std::exception_ptr failure, auto held) {
///         if (held) work(std::move(held));
///     });
///
/// Guarantees
/// - Completions run on the caller's executor, never on a thread of the library. Each operation completes once.
/// - A stop request ends a wait. A lock that was granted at the same time is released before the completion runs.
/// - The client's destructor posts all pending completions, except those of acquires and repeated releases that start
///   after it has begun.
/// - One thread serves all waits of a client.
/// - An acquire that follows a release by the same client is not refused because that release is still on its way.
/// - A guard's destructor does not block. The destructor of the client waits until its releases were sent, at most for
///   one command time limit. A guard that outlives its client waits, too: destroy the guards first.
namespace tranca::inline v2::async {

/// Runs a function on the event loop of the program. Called on a thread of the library. If it blocks, the later
/// completions and events of its client wait, but no renewal does. Whatever a custom executor refers to must outlive
/// the client, whereas an event_queue or an Asio loop may also be destroyed first.
using executor = std::function<void(std::function<void()>)>;

/// As tranca::guard, but its destructor does not block: the I/O thread of the client sends the release.
class TRANCA_API [[nodiscard("a guard that is dropped releases at once")]] guard : private tranca::guard {
public:
    /// Holds nothing.
    guard() noexcept = default;
    /// Takes over what a thread has acquired. No I/O.
    explicit guard(tranca::guard held) noexcept : tranca::guard(std::move(held)) {}
    guard(guard &&) noexcept = default;
    guard& operator=(guard&& other) noexcept;
    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;
    ~guard() { release(); }

    using tranca::guard::operator bool;
    using tranca::guard::empty;
    using tranca::guard::fence;
    using tranca::guard::lost;
    using tranca::guard::permit_numbers;
    using tranca::guard::replicas;
    using tranca::guard::safe_until;

    /// Releases it in the background. Blocks only if its client was destroyed.
    void release() noexcept { release_in_background(); }

    /// Releases it in the background; then `where` runs done(result).
    /// Throws errc::no_resources, and keeps the lock, if no thread is left to call `where`.
    void release(executor where, std::function<void(release_result)> done);

    /// Converts it to a tranca::guard, whose destructor may block. No I/O.
    [[nodiscard]] tranca::guard to_blocking()&& noexcept { return std::move(*this); }
};

/// `failure` is null unless the acquire failed with an error. An empty guard: taken until the deadline, or stopped.
using completion = std::function<void(std::exception_ptr failure, guard held)>;

/// Acquires any lock or semaphore. Waits for as long as `wait`: zero or less is one attempt, milliseconds::max() no
/// limit. Returns at once. Throws errc::no_resources if no thread or descriptor is left.
TRANCA_API void acquire(const acquirable& primitive, milliseconds wait, executor where, completion done,
                        std::stop_token stop = {});

/// The same for a coroutine, which `where` resumes. Returns the guard, and throws the failure.
///
///     tranca::async::guard held = co_await tranca::async::acquire(invoices, 5s, events.executor());
[[nodiscard]] inline auto acquire(const acquirable& primitive, milliseconds wait, executor where,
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
            // Once acquire() has begun, the coroutine may run on another thread and destroy this.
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

/// A completion or a coroutine is no thread, so it cannot own a recursive_mutex.
void acquire(const recursive_mutex&, milliseconds, auto&&...) = delete;

/// Queues completions for any event loop that can watch a descriptor: poll(), epoll, libuv, libevent, GLib, Qt. A child
/// after fork() needs its own.
class TRANCA_API event_queue {
public:
    /// Throws errc::no_resources if no descriptor is left.
    event_queue();
    ~event_queue();
    event_queue(const event_queue&) = delete;
    event_queue& operator=(const event_queue&) = delete;

    /// Readable while completions are waiting.
    [[nodiscard]] int descriptor() const noexcept;

    /// Runs them, and returns how many there were. Throws what one of them throws; the others then wait for the next
    /// call.
    std::size_t run();

    /// For acquire(). May outlive the queue: completions are dropped then, and their guards release.
    [[nodiscard]] async::executor executor() const;

private:
    struct state;
    std::shared_ptr<state> state_;
};

}  // namespace tranca::inline v2::async
