#pragma once

#include <tranca/acquirable.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE std::optional<acquirable::holder_info> acquirable::holder() const {
    constexpr std::string_view get_with_ttl = R"lua(
local owner = redis.call('GET', KEYS[1])
if not owner then return nil end
return {owner, redis.call('PTTL', KEYS[1])}
)lua";
    try {
        const auto found = store_->query([&] {
            return store_->redis.command({"EVAL", get_with_ttl, "1", main_key()});
        });
        if (found.is_nil()) return std::nullopt;
        holder_info result{found[0].text(), milliseconds{found[1].integer()}};
        if (result.remaining < milliseconds::zero()) result.remaining.reset();
        return result;
    } catch (const error& failure) {
        throw store_->cannot("find the holder of", failure);
    }
}

TRANCA_INLINE guard acquirable::try_acquire_without_events(const acquirable& primitive) {
    try {
        return primitive.run_attempt(true);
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

// An ACL user without permission for EVAL could acquire a lock but never release it. So the first attempt on a
// connection starts by releasing an owner token that holds nothing.
TRANCA_INLINE void acquirable::check_permissions() const {
    auto& is_checked = store_->redis.may_release(store_->kind());
    if (is_checked) return;
    store_->query([this] { return store_->release(store_->new_owner_token()); });
    is_checked = true;
}

// A command that the application's client has resent finds the lock taken by its own first execution. The book's
// semaphores are not affected, because they rank an owner token after adding it.
TRANCA_INLINE bool acquirable::was_granted_before_resend(detail::claim_requests& redis,
                                                         const std::string& owner) const {
    if (!store_->redis.may_resend() || store_->kind() == detail::store_kind::permits) return false;
    return confirm_claim(redis, owner);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
