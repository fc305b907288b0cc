#pragma once

// Gives the implementation access to the private members of the public classes.

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/client.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct internals {
    static const auto& lock_of(const acquirable& primitive) noexcept { return primitive.impl_; }
    static const auto& state_of(const client& redis) noexcept { return redis.state_; }
    static const auto& lease_of(const guard& held) noexcept { return held.lease_; }

    static guard make_guard(std::shared_ptr<lease> held) noexcept { return guard{std::move(held)}; }
    static std::shared_ptr<lease> take_lease(guard held) noexcept { return std::move(held.lease_); }

    /// Gives up the guard's share of its lease. With a recursive_mutex, only the last guard has to end the lease.
    static guard::drop_result drop_share(guard& held) noexcept { return held.drop_share(); }
};

inline const auto& lock_of(const acquirable& primitive) noexcept { return internals::lock_of(primitive); }
inline const auto& state_of(const client& redis) noexcept { return internals::state_of(redis); }
inline const auto& lease_of(const guard& held) noexcept { return internals::lease_of(held); }

}  // namespace tranca::inline TRANCA_ABI::managed::detail
