#pragma once

/// @file
/// Runs a function while holding a lock.

#include <tranca/managed/detail/config.hpp>

#include <concepts>
#include <functional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include <tranca/error.hpp>
#include <tranca/managed/acquirable.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
struct scope_end {
    static release_result release(guard& held) noexcept { return held.release_at_end_of_scope(); }
};
}

/// Acquires a lock, calls a function, checks that the lease lasted until the end, and releases the lock.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// tranca::managed::with(invoices, [](tranca::managed::guard& held) { write_to_storage(held.fence().value()); });
/// @endcode
///
/// The function is not interrupted if the lease is lost, so long-running work should check guard::lost(). A mutex that
/// is passed to another thread of this client is not released on the server, so that cannot reveal a deleted key. If
/// that matters, use guard::commit() or fairness::strict.
///
/// @param primitive The lock or semaphore to acquire.
/// @param body A function that takes either a `guard&` or no arguments. Its exceptions propagate.
/// @param stop Cancels the wait for the lock, but not the function.
/// @return the result of `body`.
/// @throws lease_lost if the lease ended before `body` returned, or if the release finds the lock gone or taken. It is
///     not thrown for an unconfirmed release, or if `body` has released or committed the guard itself.
/// @throws error as acquirable::acquire() does.
template <class Body>
    requires std::invocable<Body, guard&> || std::invocable<Body>
decltype(auto) with(const acquirable& primitive, Body&& body, std::stop_token stop = {}) {
    const auto name = primitive.main_key().printable();  // The body may destroy `primitive`.
    guard held = primitive.acquire(std::move(stop));
    const auto run = [&]() -> decltype(auto) {
        if constexpr (std::invocable<Body, guard&>) return std::invoke(std::forward<Body>(body), held);
        else return std::invoke(std::forward<Body>(body));
    };
    const auto release_or_throw = [&] {
        if (held.is_released()) return;
        const auto result = held ? detail::scope_end::release(held) : release_result::expired;
        if (result == release_result::expired || result == release_result::taken)
            throw lease_lost("\"" + name + "\" was lost before the protected work finished");
    };
    if constexpr (std::is_void_v<decltype(run())>) {
        run();
        release_or_throw();
    } else {
        decltype(auto) result = run();
        release_or_throw();
        return result;
    }
}

}  // namespace tranca::inline TRANCA_ABI::managed
