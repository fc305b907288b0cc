#pragma once

#include <tranca/detail/leases/holder_store.hpp>

#include <utility>

#include <tranca/detail/leases/random_token.hpp>
#include <tranca/detail/protocol/helper_key.hpp>
#include <tranca/detail/protocol/lease_margin.hpp>
#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE lease_terms::lease_terms(milliseconds full_ttl, std::optional<timespan> margin) : ttl(full_ttl) {
    require_positive(ttl, "ttl");
    if (margin) require_not_negative(*margin, "margin");
    if (margin && *margin >= ttl) reject_duration(*margin, "margin", "must be less than the TTL");
    usable = usable_time(ttl, margin ? clock::duration{*margin} : default_margin(ttl));
    if (usable.count() <= 0) reject_duration(ttl, "ttl", "leaves no time before the margin");
}

TRANCA_INLINE holder_store::holder_store(const connection& server, std::vector<std::string> all_keys,
                                         std::optional<lease_terms> terms)
    : redis(*server.state_->redis), keys(std::move(all_keys)), connection_(server.state_), terms_(terms) {}

TRANCA_INLINE std::string holder_store::checked_key(std::string_view prefix, std::string_view name) {
    constexpr std::size_t max_key_size = 1024 * 1024;
    if (name.empty()) throw error(errc::invalid_argument, "the name must not be empty");
    if (prefix.size() + name.size() > max_key_size)
        throw error(errc::invalid_argument, "a key must not be longer than 1 MiB");
    return std::string{prefix}.append(name);
}

TRANCA_INLINE std::string holder_store::new_owner_token() const { return labeled_token(); }

TRANCA_INLINE ownership holder_store::release(const std::string& owner) const {
    return run_script(release_command(owner));
}

TRANCA_INLINE ownership holder_store::extend(const std::string& owner) const {
    return run_script(extend_command(owner));
}

TRANCA_INLINE const unconfirmed_releases& holder_store::unconfirmed() const {
    return connection_->failures.releases.get();
}

TRANCA_INLINE void holder_store::release_later(const std::string& owner) const noexcept {
    try {
        const auto now = os::time_with_suspensions();
        const auto expiry = terms_ ? now + terms_->ttl : (std::chrono::nanoseconds::max)();
        connection_->failures.releases.get().add({release_command(owner), expiry}, now);
    } catch (...) {
        // Without memory, the lock is left to expire.
    }
}

TRANCA_INLINE std::chrono::nanoseconds holder_store::extend_lease(const std::string& owner) const {
    try {
        return begin(operation::repeatable).run([&] {
            const auto new_end = new_lease_end();
            const auto found = extend(owner);
            return found == ownership::ours ? new_end : os::time_with_suspensions();
        });
    } catch (const error& failure) {
        throw cannot("extend", failure);
    }
}

TRANCA_INLINE std::string holder_store::description() const {
    auto result = key;
    for (const auto& each : keys)
        if (each != key) result += ", " + each;
    return result;
}

TRANCA_INLINE error holder_store::cannot(const std::string& verb, const error& cause) const {
    const auto outcome = cause.in_doubt() ? effect::in_doubt : effect::none;
    const auto subject = "cannot " + verb + " \"" + printable(description()) + "\": ";
    // A single server accepts such a name, so it cannot be rejected any earlier.
    if (starts_with(cause.text(), "CROSSSLOT") && has_stray_braces(key))
        return {errc::invalid_argument,
                subject + "in a Cluster, the braces in a name must form a hash tag, as in \"{tag}rest\" (CROSSSLOT)",
                outcome};
    return {cause.reason(), subject + cause.text(), outcome};
}

// The scripts are so short that EVALSHA, which needs a fallback, would gain little.
TRANCA_INLINE ownership holder_store::run_script(const arguments& eval) const {
    try {
        return to_ownership(redis.command(words_of(eval)).integer());
    } catch (const error& failure) {
        if (failure.reason() == errc::wrong_type && (!failure.in_doubt() || redis.may_resend()))
            return ownership::foreign;
        throw;
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
