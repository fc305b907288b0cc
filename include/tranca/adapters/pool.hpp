#pragma once

/// @file
/// Runs tranca on the application's own pool of hiredis contexts. This header is optional, and includes tranca.hpp.

#include <memory>

#include <tranca/adapters/detail/application_pool.hpp>
#include <tranca/adapters/thread_safety.hpp>
#include <tranca/tranca.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Adapts a pool of blocking hiredis contexts that lends them through RAII handles.
///
/// A context is borrowed for one round trip at a time, and never while a lock is merely held or awaited. A release
/// needs one too, so return your own context before you destroy a guard. Requests use the context's timeout, or wait
/// up to 30 seconds for a reply if it has none.
///
/// **The pool must replace or reconnect a context whose `err` is set.** A request skips the contexts that have failed
/// or that the server has closed, but gives up with errc::connect_failed after a second, after 32 failed contexts, or
/// when the pool lends the same context again.
///
/// @param borrow Returns a handle, such as a smart pointer, whose `get()` is the `redisContext*` and whose destructor
///     returns it to the pool. **It must block while the pool is exhausted**, because null or an exception fails the
///     request.
/// @param threads Whether `borrow` is thread-safe, which is the default. It has to be if threads or a renewing_guard
///     share the connection.
/// @return the argument for the constructor of connection.
template <class Borrow>
[[nodiscard]] adapter pool_adapter(Borrow borrow, thread_safety threads = thread_safety::thread_safe) {
    const auto lend = [borrow] {
        using handle_type = decltype(borrow());
        const std::shared_ptr<handle_type> handle{new handle_type(borrow())};  // A handle need not be movable.
        return std::shared_ptr<redisContext>{handle, handle->get()};
    };
    return adapter{std::make_shared<detail::application_pool>(lend, threads == thread_safety::thread_safe)};
}

/// Adapts a pool that lends plain pointers, in the same way as the other overload.
///
/// @param take Returns a `redisContext*`, and blocks while the pool is exhausted.
/// @param give_back Returns a `redisContext*` to the pool, and must not throw.
/// @param threads Whether these functions are thread-safe.
/// @return the argument for the constructor of connection.
template <class Take, class GiveBack>
[[nodiscard]] adapter pool_adapter(Take take, GiveBack give_back, thread_safety threads = thread_safety::thread_safe) {
    const auto borrow = [take, give_back] { return std::unique_ptr<redisContext, GiveBack>{take(), give_back}; };
    return pool_adapter(borrow, threads);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
