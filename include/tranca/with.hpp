#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <concepts>
#include <functional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/error.hpp>

namespace tranca::inline v2 {

/// Acquires, runs `body(guard&)` or `body()`, releases, and returns what it returned. Throws what the body throws,
/// lease_lost if the lease ended before the body did, and as acquirable::acquire(). `stop` ends only the wait.
///
///     auto total = tranca::with(lock, [&](tranca::guard& held) { return sum(); });
///
/// The body is not stopped when the lease is lost: give it the guard, and let it look at lost().
template <class Body>
    requires std::invocable<Body, guard&> || std::invocable<Body>
decltype(auto) with(const acquirable& primitive, Body&& body, std::stop_token stop = {}) {
    guard held = primitive.acquire(std::move(stop));
    const auto run = [&]() -> decltype(auto) {
        if constexpr (std::invocable<Body, guard&>) return std::invoke(std::forward<Body>(body), held);
        else return std::invoke(std::forward<Body>(body));
    };
    const auto require_held = [&] {
        if (!held && !held.is_released()) throw lease_lost("the lease ended before the work it protected");
    };
    if constexpr (std::is_void_v<decltype(run())>) {
        run();
        require_held();
    } else {
        decltype(auto) result = run();
        require_held();
        return result;
    }
}

}  // namespace tranca::inline v2
