#pragma once

#include <tranca/detail/leases/server_primitive.hpp>

#include <tranca/detail/leases/lock_wait.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

// The algorithm is repeated for two independent reasons: after a failure, as often as `retries` allows, and once after
// an answer that was already out of date when it arrived.
TRANCA_INLINE guard server_primitive::attempt(lock_wait* wait) const {
    store().check_permissions();
    const auto kind = store().has_ttl() ? operation::repeatable : operation::claim_without_ttl;
    auto retries = store().begin(kind);
    bool has_second_chance = true;
    for (;;) {
        // Each run has its own owner token, so that a delayed cleanup cannot release a later grant. The lease
        // counts from before the request, so that it ends before the TTL.
        const auto owner = store().new_owner_token();
        const auto lease_end = store().new_lease_end();
        const auto earlier_releases = store().unconfirmed().finished_count();

        claim_requests requests{store(), owner, wait != nullptr ? wait->place() : nullptr};
        guard held;
        try {
            bool is_granted = try_claim(requests, owner);
            if (!is_granted && store().redis.may_resend()) is_granted = confirm_claim(requests, owner);
            if (is_granted) held = make_guard(owner, lease_end, requests.fence, std::move(requests.replies));
        } catch (const error& failure) {
            const bool may_be_granted = failure.in_doubt() || requests.has_begun();
            if (may_be_granted) store().release_later(owner);
            const error cause = may_be_granted ? with_effect(failure, effect::in_doubt) : failure;
            const bool may_retry = retries.on_failure(cause);
            if (may_retry) continue;

            // After a timeout, the claim may still arrive later than its cleanup.
            const bool is_cleaned_up = store().unconfirmed().empty() && failure.reason() != errc::timeout;
            throw with_effect(failure, is_cleaned_up ? effect::none : retries.outcome());
        }
        retries.on_success();  // Repeats the unconfirmed releases.

        // One of those releases may have freed the lock, or connecting may have used up the lease.
        const bool may_be_free_now = held.empty() && store().unconfirmed().finished_count() != earlier_releases;
        const bool needs_second_chance = has_second_chance && (may_be_free_now || is_expired(held));
        has_second_chance = false;
        if (needs_second_chance) continue;  // The destructor of `held` releases an expired lock.
        require_unexpired(held);
        return held;
    }
}

TRANCA_INLINE std::optional<acquirable::holder_info> server_primitive::holder() const {
    constexpr std::string_view get_with_ttl = R"lua(
local owner = redis.call('GET', KEYS[1])
if not owner then return nil end
return {owner, redis.call('PTTL', KEYS[1])}
)lua";
    try {
        const auto found = store().query([&] {
            return store().redis.command({"EVAL", get_with_ttl, "1", main_key()});
        });
        if (found.is_nil()) return std::nullopt;
        holder_info result{found[0].text(), milliseconds{found[1].integer()}};
        if (result.remaining < milliseconds::zero()) result.remaining.reset();
        return result;
    } catch (const error& failure) {
        throw store().cannot("find the holder of", failure);
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
