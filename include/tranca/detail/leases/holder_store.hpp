#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/connection.hpp>
#include <tranca/detail/leases/random_token.hpp>
#include <tranca/detail/protocol/lease_margin.hpp>
#include <tranca/detail/protocol/ownership.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A TTL, and the part of it on which a holder may rely.
struct lease_terms {
    lease_terms(milliseconds full_ttl, std::optional<timespan> margin) : ttl(full_ttl) {
        require_positive(ttl, "ttl");
        if (margin) require_not_negative(*margin, "margin");
        if (margin && *margin >= ttl) reject_duration(*margin, "margin", "must be less than the TTL");
        usable = usable_time(ttl, margin ? clock::duration{*margin} : default_margin(ttl));
        if (usable.count() <= 0) reject_duration(ttl, "ttl", "leaves no time before the margin");
    }

    milliseconds ttl;
    std::chrono::nanoseconds usable{};
};

/// The keys in which a basic primitive records its holders. A guard releases and extends its lease through this
/// interface. Both operations are idempotent.
class holder_store {
public:
    virtual ~holder_store() = default;

    [[nodiscard]] virtual arguments release_command(const std::string& owner) const = 0;
    [[nodiscard]] virtual arguments extend_command(const std::string& owner) const = 0;

    [[nodiscard]] virtual store_kind kind() const noexcept = 0;

    [[nodiscard]] virtual std::string new_owner_token() const { return labeled_token(); }

    ownership release(const std::string& owner) const { return run_script(release_command(owner)); }
    ownership extend(const std::string& owner) const { return run_script(extend_command(owner)); }

    [[nodiscard]] bool has_ttl() const noexcept { return terms_.has_value(); }

    /// Returns until when a holder may rely on a lease that it requests now, in terms of os::time_with_suspensions().
    [[nodiscard]] std::chrono::nanoseconds new_lease_end() const noexcept {
        return terms_ ? os::time_with_suspensions() + terms_->usable : (std::chrono::nanoseconds::max)();
    }

    /// Begins a lock operation in the connection's recovery layer.
    [[nodiscard]] recovery begin(operation kind) const noexcept { return {redis, failures_, kind}; }

    /// Runs an operation that claims nothing, and whose failure therefore leaves nothing in doubt.
    template <class Requests>
    auto query(const Requests& requests) const {
        try {
            return begin(operation::repeatable).run(requests);
        } catch (const error& failure) {
            throw with_effect(failure, effect::none);
        }
    }

    [[nodiscard]] const unconfirmed_releases& unconfirmed() const { return failures_.releases.get(); }

    /// Leaves a release to the connection's next lock operation. Nobody may use `owner` afterward.
    void release_later(const std::string& owner) const noexcept {
        try {
            const auto now = os::time_with_suspensions();
            const auto expiry = terms_ ? now + terms_->ttl : (std::chrono::nanoseconds::max)();
            failures_.releases.get().add({release_command(owner), expiry}, now);
        } catch (...) {
            // Without memory, the lock is left to expire.
        }
    }

    /// Returns the new end of the lease, which is in the past if `owner` no longer holds it.
    [[nodiscard]] std::chrono::nanoseconds extend_lease(const std::string& owner) const {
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

    /// Adds `verb` and the key to the message of an error.
    [[nodiscard]] error cannot(const std::string& verb, const error& cause) const {
        const auto outcome = cause.in_doubt() ? effect::in_doubt : effect::none;
        return {cause.reason(), "cannot " + verb + " \"" + printable(key) + "\": " + cause.text(), outcome};
    }

    session& redis;
    const std::string key;

protected:
    holder_store(connection& server, std::string_view prefix, std::string_view name, std::optional<lease_terms> terms)
        : redis(*server.session_), key(std::string{prefix}.append(name)), failures_(server.failures_), terms_(terms) {
        constexpr std::size_t max_key_size = 1024 * 1024;
        if (name.empty()) throw error(errc::invalid_argument, "the name must not be empty");
        if (key.size() > max_key_size) throw error(errc::invalid_argument, "a key must not be longer than 1 MiB");
    }

private:
    // The scripts are so short that EVALSHA, which needs a fallback, would gain little.
    ownership run_script(const arguments& eval) const {
        try {
            return to_ownership(redis.command(words_of(eval)).integer());
        } catch (const error& failure) {
            if (failure.reason() == errc::wrong_type && (!failure.in_doubt() || redis.may_resend()))
                return ownership::foreign;
            throw;
        }
    }

    recovery_state& failures_;
    std::optional<lease_terms> terms_;  // Empty if the lease never expires.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
