#pragma once

#include <tranca/detail/leases/holder_store.hpp>

#include <utility>

#include <tranca/detail/leases/random_token.hpp>
#include <tranca/detail/protocol/helper_key.hpp>
#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE lease_terms::lease_terms(milliseconds full_ttl, std::optional<timespan> margin) : ttl(full_ttl) {
    require_positive(ttl, "ttl");
    if (margin) require_not_negative(*margin, "margin");
    if (margin && *margin >= ttl) reject_duration(*margin, "margin", "must be less than the TTL");

    // The server counts whole milliseconds, and since Redis 7.2 it may remove a key as its last millisecond starts.
    constexpr milliseconds expiry_precision{1};
    const auto clock_drift = clock::duration{ttl} / 1'000;
    const auto safety_margin = margin ? clock::duration{*margin} : clock::duration{ttl} / 10;
    usable = ttl - expiry_precision - clock_drift - safety_margin;
    if (usable.count() <= 0) reject_duration(ttl, "ttl", "leaves no time before the margin");
}

TRANCA_INLINE holder_store::holder_store(std::shared_ptr<client_state> shared, std::vector<std::string> all_keys,
                                         std::optional<lease_terms> terms)
    : keys(std::move(all_keys)),
      ttl_ms(terms ? std::to_string(terms->ttl.count()) : ""),
      client_(std::move(shared)),
      terms_(terms) {}

TRANCA_INLINE std::string holder_store::checked_key(std::string_view prefix, std::string_view name) {
    constexpr std::size_t max_key_size = 1024 * 1024;
    if (name.empty()) throw error(errc::invalid_argument, "the name must not be empty");
    if (prefix.size() + name.size() > max_key_size)
        throw error(errc::invalid_argument, "a key must not be longer than 1 MiB");
    return std::string{prefix}.append(name);
}

TRANCA_INLINE std::string holder_store::new_owner_token() const { return labeled_token(); }

TRANCA_INLINE std::chrono::nanoseconds holder_store::extend(const std::string& owner,
                                                            std::optional<std::chrono::nanoseconds> old_end) const {
    try {
        return run_extension(owner, old_end);
    } catch (const error& failure) {
        throw cannot("extend", failure);
    }
}

TRANCA_INLINE release_outcome holder_store::release(const std::string& owner) const {
    waiters().on_release_sent(keys);
    const auto outcome = run_release(owner);
    waiters().on_release_answered(keys);
    return outcome;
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

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
