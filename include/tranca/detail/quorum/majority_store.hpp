#pragma once

#include <memory>
#include <optional>
#include <string>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/protocol/lock_scripts.hpp>
#include <tranca/detail/quorum/quorum_state.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Calls `operation` a second time if its requests were lost, as they are on connections that a gateway has dropped.
template <class Operation>
auto with_one_retry(const Operation& operation) {
    try {
        return operation();
    } catch (const error& failure) {
        if (!failure.in_doubt() || !failure.temporary()) throw;
    }
    try {
        return operation();
    } catch (const error& failure) {
        throw with_effect(failure, effect::in_doubt);
    }
}

/// The key of a px_lock on each master of a quorum.
class majority_store final : public holder_store {
public:
    majority_store(const std::shared_ptr<quorum_state>& shared, std::string_view name, const lock_options& options)
        : holder_store(shared, {checked_key(options.prefix, name)}, lease_terms{options.ttl, options.margin}),
          masters(*shared) {}

    [[nodiscard]] quorum_request release_request(const std::string& owner) const {
        return {request_kind::release, owner, {"EVAL", check_and_delete, 1, key, owner}};
    }

    /// Returns whether the first majority to answer has no key at all. Returns false if no majority answers.
    [[nodiscard]] bool is_free() const {
        return masters.ask({request_kind::query, {}, {"EVAL", "return not redis.call('GET', KEYS[1])", 1, key}})
            .is_won();
    }

    /// Throws if the ACL user could acquire a lock but never release it. Only the first call sends a request.
    void check_permissions() const try {
        if (masters.has_checked_permissions) return;
        run_release(new_owner_token());
        masters.has_checked_permissions = true;
    } catch (const error& failure) {
        throw with_effect(failure, effect::none);
    }

    // The link to each master repeats its own failed releases.
    void release_later(const std::string& /*owner*/) const noexcept override {}
    bool has_unconfirmed_releases() const override { return false; }

    prepared_transaction prepare_transaction(const std::string&, const std::vector<command_words>&,
                                             bool) const override {
        throw error(errc::invalid_argument,
                    "a redlock does not support this, because no single server knows its holder");
    }

    quorum_state& masters;

private:
    // Sets the holder's key on the masters that have not confirmed an extension, because a rolling restart would
    // otherwise wear its majority down. Only a won extension allows that. After an undecided one, it could revive a
    // lock that someone else has held in between.
    void restore_key(const std::string& owner, const tally& extension) const {
        constexpr std::string_view set_if_absent = R"lua(
redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2])
return redis.call('GET', KEYS[1]) == ARGV[1]
)lua";
        masters.tell_others(extension, {request_kind::restore, owner, {"EVAL", set_if_absent, 1, key, owner, ttl_ms}});
    }

    // An extension counts only before the old lease ends. After that, a delayed claim could confirm it on a master
    // that another holder has had in between. A detached token must have a tenth of its TTL left, as redlock says.
    std::chrono::nanoseconds run_extension(const std::string& owner,
                                           std::optional<std::chrono::nanoseconds> old_end) const override {
        const auto deadline = old_end.value_or(os::time_with_suspensions() + std::chrono::nanoseconds{ttl()} / 10);
        return with_one_retry([&] {
            const auto new_end = new_lease_end();
            const auto votes =
                masters.ask({request_kind::upkeep, owner, {"EVAL", check_and_expire, 1, key, owner, ttl_ms}});
            if (!votes.is_won() && !votes.is_denied()) throw votes.no_majority();
            const auto now = os::time_with_suspensions();
            if (votes.is_denied() || now >= deadline) return now;
            restore_key(owner, votes);
            return new_end;
        });
    }

    // One of the holder's masters may have died, so the lock counts as found unless the votes rule that out.
    release_outcome run_release(const std::string& owner) const override {
        int requests = 0;
        const auto votes = with_one_retry([&] {
            ++requests;
            auto result = masters.ask(release_request(owner));
            if (!result.is_answered()) throw result.no_majority();
            return result;
        });
        const auto otherwise = votes.has_other_owner ? ownership::foreign : ownership::absent;
        return {votes.is_denied() ? otherwise : ownership::ours, requests > 1};
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
