#pragma once

/// @file
/// Integration with standalone Asio and Boost.Asio.
///
/// Standalone Asio is used if it is installed, unless you define `TRANCA_BOOST_ASIO`. With Asio 1.22 and clang, also
/// define `ASIO_HAS_CO_AWAIT=1`, because that version does not detect clang's coroutine support.
///
/// The event loop and the client may be destroyed in either order while an operation is pending. Destroying the loop
/// ends the wait, destroys the handler and releases the lock, and destroying the client fails the wait with
/// errc::stopped.
///
/// Asio's usual cancellation rules apply. On a multithreaded loop, emit a cancellation on the strand of the coroutine
/// that it cancels, and keep a `cancellation_signal` alive for as long as its coroutine can run.

#include <tranca/managed/detail/config.hpp>

#include <concepts>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <type_traits>
#include <unordered_map>
#include <utility>

#include <tranca/error.hpp>
#include <tranca/managed/async.hpp>

#if !defined(TRANCA_BOOST_ASIO) && __has_include(<asio.hpp>)
#include <asio.hpp>
namespace tranca::inline TRANCA_ABI::managed::detail::net {
using namespace ::asio;
}
#else
#include <boost/asio.hpp>
namespace tranca::inline TRANCA_ABI::managed::detail::net {
using namespace ::boost::asio;
using ::boost::system::system_error;
}  // namespace tranca::inline TRANCA_ABI::managed::detail::net
#endif

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {

// Owns the pending acquire operations of an event loop. Like Asio's own services, it destroys their handlers together
// with the loop, because a coroutine may refer to objects that do not outlive the loop.
class asio_operations final : public net::execution_context::service {
public:
    using key_type = asio_operations;
    static inline net::execution_context::id id{};

    // Library threads post to the loop only while they hold `mutex` and the loop is open.
    struct state {
        std::mutex mutex;
        bool is_open = true;
        std::unordered_map<const void*, std::shared_ptr<void>> waiting;
    };

    explicit asio_operations(net::execution_context& loop) : service(loop) {}

    template <class Executor>
    [[nodiscard]] static std::shared_ptr<state> of(const Executor& executor) {
        auto& loop = loop_of(executor);
        // Our threads must stop posting before the strands shut down. Asio shuts the newest service down first, so
        // create the strand service before ours.
        if (!net::has_service<asio_operations>(loop)) static_cast<void>(net::make_strand(executor));
        return net::use_service<asio_operations>(loop).state_;
    }

private:
    template <class Executor>
    static net::execution_context& loop_of(const Executor& executor) {
        if constexpr (net::can_query<const Executor&, net::execution::context_t>::value)
            return net::query(executor, net::execution::context);
        else return executor.context();
    }

    void shutdown() noexcept override {
        std::unordered_map<const void*, std::shared_ptr<void>> abandoned;  // Destroyed after the mutex is unlocked.
        const std::lock_guard lock{state_->mutex};
        state_->is_open = false;
        abandoned.swap(state_->waiting);
    }

    std::shared_ptr<state> state_{std::make_shared<state>()};
};

// Queries the executor with two different fallbacks. The types match only if the handler has an executor of its own.
template <class Handler>
inline constexpr bool has_executor =
    std::is_same_v<net::associated_executor_t<Handler>,
                   net::associated_executor_t<Handler, net::io_context::executor_type>>;

template <class Handler>
struct asio_operation {
    using executor_type = net::associated_executor_t<Handler>;

    explicit asio_operation(Handler on_completion)
        : work(net::get_associated_executor(on_completion)), handler(std::move(on_completion)) {}
    asio_operation(const asio_operation&) = delete;
    asio_operation& operator=(const asio_operation&) = delete;
    ~asio_operation() { stop.request_stop(); }  // Ends the wait if the loop is destroyed first.

    void complete(std::exception_ptr failure, async::guard held) {
        if (stop.stop_requested()) {  // The cancellation may have arrived after the grant.
            held = {};
            failure = std::make_exception_ptr(net::system_error{net::error::operation_aborted});
        }
        auto on_completion = std::move(handler);
        std::move(on_completion)(std::move(failure), std::move(held));
    }

    net::executor_work_guard<executor_type> work;  // Keeps the loop running until the operation completes.
    Handler handler;
    std::stop_source stop;
};

template <class Handler>
void begin_asio_operation(Handler handler, const acquirable& primitive, milliseconds wait) {
    static_assert(has_executor<Handler>, "this handler has no executor: write asio::bind_executor(loop, handler)");
    auto slot = net::get_associated_cancellation_slot(handler);
    const auto operation = std::make_shared<asio_operation<Handler>>(std::move(handler));
    const auto operations = asio_operations::of(operation->work.get_executor());
    // The slot is never cleared, because its signal may be destroyed first. Its handler must therefore not refer to the
    // loop.
    if (slot.is_connected())
        slot.assign([stop = operation->stop](net::cancellation_type) mutable { stop.request_stop(); });
    // The loop owns the operation, so this address is valid only while it is in `waiting`.
    auto* const address = operation.get();
    {
        const std::lock_guard lock{operations->mutex};
        if (!operations->is_open) return;
        operations->waiting.emplace(address, operation);
    }
    const auto post = [operations, address](std::function<void()> completion) {
        const std::lock_guard lock{operations->mutex};
        if (operations->waiting.contains(address)) net::post(address->work.get_executor(), std::move(completion));
    };
    const auto complete = [operations, address](std::exception_ptr failure, async::guard held) {
        std::unique_lock lock{operations->mutex};
        const auto entry = operations->waiting.extract(address);
        lock.unlock();
        if (entry) address->complete(std::move(failure), std::move(held));
    };
    try {
        async::acquire(primitive, wait, post, complete, operation->stop.get_token());
    } catch (const std::exception&) {
        post([complete, failure = std::current_exception()] { complete(failure, {}); });
    }
}

}  // namespace detail

/// Acquires any lock or semaphore as an Asio asynchronous operation.
///
/// @code
/// #include <tranca/managed/asio.hpp>
///
/// asio::io_context loop;
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// const auto on_acquired = [](std::exception_ptr failure, tranca::managed::async::guard held) {
///     if (failure) std::rethrow_exception(failure);
///     if (held) do_work();
/// };
/// tranca::managed::async_acquire(invoices, 5s, asio::bind_executor(loop, on_acquired));
/// loop.run();
/// @endcode
///
/// The completion signature is `void(std::exception_ptr, async::guard)`. An empty guard without an exception
/// means that the lock stayed busy until the timeout. A cancellation of any type completes the operation with a
/// `system_error` for `operation_aborted`, and releases the lock if it has been granted in the meantime.
///
/// @param primitive The lock or semaphore to acquire.
/// @param wait The timeout. Zero or less makes a single attempt, and `milliseconds::max()` waits indefinitely.
/// @param token A completion token such as `use_awaitable`, `deferred` or `use_future`, or a callback. The handler runs
///     on its associated executor, and a handler without one does not compile.
/// @return the result that the completion token defines.
template <class Token>
auto async_acquire(const acquirable& primitive, timespan wait, Token&& token) {
    return detail::net::async_initiate<Token, void(std::exception_ptr, async::guard)>(
        [](auto handler, const acquirable& lock, milliseconds time) {
            detail::begin_asio_operation(std::move(handler), lock, time);
        },
        token, primitive, wait);
}

/// Deleted because a recursive_mutex is owned by a thread, and an asynchronous operation is not tied to one.
void async_acquire(const recursive_mutex&, timespan, auto&&) = delete;

#if defined(ASIO_HAS_CO_AWAIT) || defined(BOOST_ASIO_HAS_CO_AWAIT)

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
// In a unity build, GCC warns if `body` is a lambda.
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

namespace detail {

// The body of async_with() and its cancellation share a strand, so they never run at the same time.
struct body_context {
    explicit body_context(const net::any_io_executor& executor) : strand(executor) {}

    net::strand<net::any_io_executor> strand;  // Must not outlive the loop.
    net::cancellation_signal signal;
};

// Runs on the strand after co_spawn() has connected the signal, so that the loss of the lease cannot be missed.
template <class Body>
net::awaitable<void> run_while_held(Body& body, async::guard& held, std::shared_ptr<body_context> context) {
    // Accept every type of cancellation: the caller's coroutine has already filtered them.
    co_await net::this_coro::reset_cancellation_state(net::enable_total_cancellation{});
    const auto operations = asio_operations::of(context->strand);
    const auto cancel_body = [&] {
        const std::lock_guard lock{operations->mutex};
        if (!operations->is_open) return;
        net::post(context->strand, [context] { context->signal.emit(net::cancellation_type::terminal); });
    };
    const std::stop_callback on_loss{held.lost(), cancel_body};
    if (!held) throw lease_lost("the lease ended before the work could start");
    co_await body(held);
}

}  // namespace detail

/// Runs a coroutine while holding a lock, and then releases the lock in the background.
///
/// @code
/// #include <tranca/managed/asio.hpp>
///
/// asio::io_context loop;
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// const auto body = [](tranca::managed::async::guard& held) -> asio::awaitable<void> {
///     write_to_storage(held.fence().value());
///     co_return;
/// };
/// auto done = asio::co_spawn(loop, tranca::managed::async_with(invoices, 5s, body), asio::use_future);
/// loop.run();
/// done.get();  // Rethrows a failure.
/// @endcode
///
/// The body starts only if the lease is still valid, even on a multithreaded loop. If the lease is lost later, the
/// operation that the body is awaiting is canceled. That cancellation is posted when lost() is triggered, but an
/// overloaded loop may run it late, so check the guard before each write or pass the fencing token along.
///
/// Unlike with(), this function does not wait for its release. If only the release finds the lock gone, that is
/// reported as a `release_taken` or `release_expired` event. To get that result yourself, end the body with
/// async::guard::release(executor, done).
///
/// Canceling async_with() ends the wait with `operation_aborted`, or cancels the body if it has started.
///
/// @param primitive The lock or semaphore to acquire.
/// @param wait The timeout for acquiring, as for async_acquire().
/// @param body A coroutine that takes an `async::guard&`. It runs on a strand.
/// @return true if the body ran, or false if the lock stayed busy until the timeout.
/// @throws lease_lost if the lease is lost before the body finishes. Otherwise, exceptions from the body propagate.
/// @throws error if acquiring fails.
template <std::invocable<async::guard&> Body>
detail::net::awaitable<bool> async_with(acquirable primitive, timespan wait, Body body) {
    namespace net = detail::net;
    async::guard held = co_await async_acquire(primitive, wait, net::use_awaitable);
    if (held.empty()) co_return false;
    const auto context = std::make_shared<detail::body_context>(co_await net::this_coro::executor);
    const net::cancellation_state caller_state = co_await net::this_coro::cancellation_state;
    auto caller_slot = caller_state.slot();
    // The pointer is weak because the caller's signal owns this handler and may outlive the loop.
    if (caller_slot.is_connected())
        caller_slot.assign([weak_context = std::weak_ptr{context}](net::cancellation_type type) {
            if (const auto target = weak_context.lock())
                net::dispatch(target->strand, [target, type] { target->signal.emit(type); });
        });
    std::exception_ptr failure;
    try {
        co_await net::co_spawn(context->strand, detail::run_while_held(body, held, context),
                               net::bind_cancellation_slot(context->signal.slot(), net::use_awaitable));
    } catch (...) {
        failure = std::current_exception();
    }
    if (!held && held.lost().stop_requested()) throw lease_lost("the lease ended before the protected work finished");
    if (failure) std::rethrow_exception(failure);
    co_return true;
}

/// Deleted because a recursive_mutex is owned by a thread, and a coroutine is not tied to one.
void async_with(const recursive_mutex&, timespan, auto&&) = delete;

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

#endif  // coroutines

}  // namespace tranca::inline TRANCA_ABI::managed
