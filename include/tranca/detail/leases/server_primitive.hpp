#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/detail/leases/claim_requests.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A primitive whose keys are on one server. A subclass implements its algorithm in try_claim(), and this class adds
/// the owner token, the lease, and the cleanup and retry after a failure.
class server_primitive : public acquirable {
protected:
    server_primitive(std::shared_ptr<const server_store> holders, poll_schedule polling) noexcept
        : acquirable(std::move(holders), polling) {}

    [[nodiscard]] const server_store& store() const noexcept { return store_as<server_store>(); }

    /// Asks Redis who holds the lock. The locks that have a single key make this function public.
    [[nodiscard]] std::optional<holder_info> holder() const {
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

    /// Makes one attempt, which normally is a single claim. A claim that *fails* is repeated as `recovery` decides,
    /// which hides a stale socket. A claim that is *answered* is repeated once if that answer is already outdated.
    guard attempt(lock_wait* wait) const override {
        store().check_permissions();
        auto retries = store().begin(store().has_ttl() ? operation::repeatable : operation::claim_without_ttl);
        const auto claim = [&] { return claim_once(wait); };
        guard held;
        try {
            // The lock may be busy just because an earlier release of this connection has failed. run() resends such
            // releases after the claim, and other threads may do so too. If any has finished meanwhile, "busy" may no
            // longer be true.
            const auto earlier_releases = store().unconfirmed().finished_count();
            held = retries.run(claim);
            const bool may_be_free_now = held.empty() && store().unconfirmed().finished_count() != earlier_releases;

            // A grant is outdated if connecting has taken so long that the lease is over.
            if (may_be_free_now || is_expired(held)) {
                held = {};  // Releases an expired lock, which the next claim would find busy.
                held = retries.run(claim);
            }
        } catch (const error& failure) {
            // A failed claim leaves nothing behind once its release is confirmed. The exception is a claim that has
            // timed out, because it may still arrive after that release.
            const bool is_cleaned_up = store().unconfirmed().empty() && !retries.may_run_later();
            if (is_cleaned_up) throw with_effect(failure, effect::none);
            throw;
        }
        require_unexpired(held);
        return held;
    }

private:
    // Each claim has a new owner token, so that the delayed release of a failed claim cannot free a later grant. The
    // lease counts from before the request, so that it ends before the key expires on the server.
    guard claim_once(lock_wait* wait) const {
        const auto owner = store().new_owner_token();
        const auto lease_end = store().new_lease_end();
        claim_requests requests{store(), owner, wait};
        try {
            bool is_granted = try_claim(requests, owner);
            if (!is_granted && store().redis.may_resend()) is_granted = confirm_claim(requests, owner);
            if (is_granted) return make_guard(owner, lease_end, requests.fence, std::move(requests.replies));
            return {};
        } catch (const error& failure) {
            const bool may_be_granted = failure.in_doubt() || requests.has_begun();
            if (!may_be_granted) throw;
            store().release_later(owner);
            throw with_effect(failure, effect::in_doubt);
        }
    }

    /// Runs the algorithm once, and returns whether the owner token `owner` now holds the lock.
    virtual bool try_claim(claim_requests& redis, const std::string& owner) const = 0;

    /// If the application's client resends a claim, the second execution finds the lock taken by the first and reports
    /// it as busy. On such a connection, this function follows each busy claim, and returns whether `owner` holds the
    /// lock after all.
    virtual bool confirm_claim(claim_requests& /*redis*/, const std::string& owner) const {
        return store().send_extension(owner);
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
