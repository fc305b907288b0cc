#pragma once

#include <tranca/acquirable.hpp>

#include <tranca/detail/waiting/lock_wait.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE guard acquirable::wait_until(const detail::wait_limit& limit) const {
    detail::lock_wait wait{*store_, polling_, max_holders(), limit};
    for (wait.begin(); !wait.is_over(); wait.pause()) {
        try {
            guard held = attempt(&wait);
            if (!held.empty()) {
                wait.on_acquired();
                return held;
            }
            wait.on_busy();
        } catch (const error& failure) {
            wait.on_failure(store_->cannot("acquire", failure));
        }
    }
    return {};
}

TRANCA_INLINE guard acquirable::try_acquire_without_events(const acquirable& primitive) {
    try {
        return primitive.attempt(nullptr);
    } catch (const error& failure) {
        throw primitive.store_->cannot("acquire", failure);
    }
}

TRANCA_INLINE void acquirable::require_unexpired(guard& held) {
    if (!is_expired(held)) return;
    const bool may_remain = held.release() == release_result::unknown;
    throw error(errc::timeout, "the lease had expired by the time it was granted",
                may_remain ? effect::in_doubt : effect::none);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
