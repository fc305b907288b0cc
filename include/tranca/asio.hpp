#pragma once

#include <concepts>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <unordered_map>
#include <utility>

#include <tranca/async.hpp>
#include <tranca/error.hpp>

// Prefers standalone Asio. Define TRANCA_BOOST_ASIO to use Boost.Asio. Asio 1.22 does not know that clang has
// coroutines: define ASIO_HAS_CO_AWAIT=1 then.
#if !defined(TRANCA_BOOST_ASIO) && __has_include(<asio.hpp>)
#include <asio.hpp>
namespace tranca::detail::net {
using namespace ::asio;
}
#else
#include <boost/asio.hpp>
namespace tranca::detail::net {
using namespace ::boost::asio;
}
#endif

namespace tranca {

namespace detail {

// The operations of an event loop that wait for a lock. Their handlers are destroyed with the loop, like Asio's own,
// because a coroutine may refer to objects that do not outlive the loop.
class asio_operations final : public net::execution_context::service {
public:
    using key_type = asio_operations;
    static inline net::execution_context::id id{};

    struct state {
        std::mutex mutex;
        std::unordered_map<const void*, std::shared_ptr<void>> waiting;
    };

    explicit asio_operations(net::execution_context& loop) : service(loop) {}
    [[nodiscard]] const std::shared_ptr<state>& shared_state() const noexcept { return state_; }

private:
    void shutdown() noexcept override {
        std::unordered_map<const void*, std::shared_ptr<void>> ended;
        const std::lock_guard lock{state_->mutex};
        ended.swap(state_->waiting);
    }

    std::shared_ptr<state> state_{std::make_shared<state>()};
};

template <class Executor>
net::execution_context& loop_of(const Executor& executor) {
    if constexpr (net::can_query<const Executor&, net::execution::context_t>::value)
        return net::query(executor, net::execution::context);
    else return executor.context();
}

template <class Handler>
struct asio_operation {
    using executor_type = net::associated_executor_t<Handler>;

    explicit asio_operation(Handler given)
        : work(net::get_associated_executor(given)),
          slot(net::get_associated_cancellation_slot(given)),
          handler(std::move(given)) {}
    asio_operation(const asio_operation&) = delete;
    asio_operation& operator=(const asio_operation&) = delete;
    ~asio_operation() { stop.request_stop(); }  // the loop was destroyed: nobody waits any more

    net::executor_work_guard<executor_type> work;  // the loop runs until it completes
    net::associated_cancellation_slot_t<Handler> slot;
    Handler handler;
    std::stop_source stop;
};

template <class Handler>
void begin_asio_operation(Handler handler, const acquirable& primitive, milliseconds wait) {
    const auto mine = std::make_shared<asio_operation<Handler>>(std::move(handler));
    const auto all = net::use_service<asio_operations>(loop_of(mine->work.get_executor())).shared_state();
    if (mine->slot.is_connected())
        mine->slot.assign([stop = mine->stop](net::cancellation_type) mutable { stop.request_stop(); });
    {
        const std::lock_guard lock{all->mutex};
        all->waiting.emplace(mine.get(), mine);
    }
    // Both lambdas look the operation up under the mutex, because the loop's shutdown may have removed it.
    const auto* const key = mine.get();
    const auto post = [all, key](std::function<void()> completion) {
        const std::lock_guard lock{all->mutex};
        const auto found = all->waiting.find(key);
        if (found == all->waiting.end()) return;
        const auto& waiting = *static_cast<const asio_operation<Handler>*>(found->second.get());
        net::post(waiting.work.get_executor(), std::move(completion));
    };
    const auto complete = [all, key](std::exception_ptr failure, async::guard held) {
        std::unique_lock lock{all->mutex};
        const auto found = all->waiting.extract(key);
        lock.unlock();
        if (found.empty()) return;
        auto& ended = *static_cast<asio_operation<Handler>*>(found.mapped().get());
        if (ended.slot.is_connected()) ended.slot.clear();
        auto finish = std::move(ended.handler);
        std::move(finish)(std::move(failure), std::move(held));
    };
    try {
        async::acquire(primitive, wait, post, complete, mine->stop.get_token());
    } catch (const std::exception&) {
        post([complete, failure = std::current_exception()] { complete(failure, {}); });
    }
}

}  // namespace detail

/// Acquires any lock or semaphore, with any completion token of Asio: use_awaitable, deferred, use_future, a callback.
///
///     tranca::async::guard held = co_await tranca::async_acquire(invoices, 5s, asio::use_awaitable);
///
/// Completes with `void(std::exception_ptr, tranca::async::guard)` on the executor of the handler; an empty guard: taken until the
/// deadline, or cancelled. Supports cancellation of every type: what was granted in that moment is released first.
/// See tranca::async::acquire().
template <class Token>
auto async_acquire(const acquirable& primitive, milliseconds wait, Token&& token) {
    return detail::net::async_initiate<Token, void(std::exception_ptr, async::guard)>(
        [](auto handler, const acquirable& lock, milliseconds time) {
            detail::begin_asio_operation(std::move(handler), lock, time);
        },
        token, primitive, wait);
}

#if defined(ASIO_HAS_CO_AWAIT) || defined(BOOST_ASIO_HAS_CO_AWAIT)

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic push
// In a unity build, GCC warns if `body` is a lambda.
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

/// Acquires, runs `body(tranca::async::guard&)`, a coroutine, and releases without waiting. False: taken until the deadline.
///
///     bool done = co_await tranca::with(invoices, 5s, [&](auto& held) -> asio::awaitable<void> { co_await write(held.fence()); });
///
/// When the lease is lost, whatever the body waits for is cancelled, before the key can expire; then throws lease_lost. An outer
/// cancellation reaches the body. Throws what the body throws.
template <std::invocable<async::guard&> Body>
detail::net::awaitable<bool> with(acquirable primitive, milliseconds wait, Body body) {
    namespace net = detail::net;
    async::guard held = co_await async_acquire(primitive, wait, net::use_awaitable);
    if (held.busy()) co_return false;
    // The body and its cancellation never run at the same time, whatever threads the loop has.
    const auto executor = net::make_strand(co_await net::this_coro::executor);
    const auto outer = co_await net::this_coro::cancellation_state;
    const auto cancel = std::make_shared<net::cancellation_signal>();
    const auto end_body = [executor, cancel] {
        net::post(executor, [cancel] { cancel->emit(net::cancellation_type::terminal); });
    };
    std::exception_ptr failure;
    {
        const std::stop_callback on_loss{held.lost(), end_body};
        if (outer.slot().is_connected())
            outer.slot().assign([executor, cancel](net::cancellation_type type) {
                net::dispatch(executor, [cancel, type] { cancel->emit(type); });
            });
        try {
            co_await net::co_spawn(executor, body(held),
                                   net::bind_cancellation_slot(cancel->slot(), net::use_awaitable));
        } catch (...) {
            failure = std::current_exception();
        }
        if (outer.slot().is_connected()) outer.slot().clear();
    }
    if (!held && held.lost().stop_requested()) throw lease_lost("the lease ended before the work it protected");
    if (failure) std::rethrow_exception(failure);
    co_return true;
}

#if defined(__GNUC__) && !defined(__clang__)
#pragma GCC diagnostic pop
#endif

#endif  // coroutines

}  // namespace tranca
