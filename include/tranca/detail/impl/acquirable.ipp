#pragma once

#include <tranca/acquirable.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE guard acquirable::wait_until(const detail::wait_limit& limit) const {
    detail::lock_wait wait{store_->waiters(), terms_of_wait(), limit};
    return repeat_attempts(wait);
}

TRANCA_INLINE detail::wait_terms acquirable::terms_of_wait() const noexcept {
    detail::wait_terms terms{store_->keys, wait_group_size(), polling_, store_->client().max_requests};
    terms.can_reconnect = store_->client().can_reconnect;
    terms.has_ttl = store_->has_ttl();
    return terms;
}

TRANCA_INLINE guard acquirable::repeat_attempts(detail::lock_wait& wait) const {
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
