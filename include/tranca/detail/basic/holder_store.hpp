#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/basic/connection.hpp>
#include <tranca/detail/common/ownership.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A failure that holder_store::with_one_retry() must not retry, whatever its reason.
struct final_error : error {
    using error::error;
};

/// The keys in which a basic primitive records its holders. A guard releases and extends its lease through this
/// interface. Both operations are idempotent.
class holder_store {
public:
    virtual ~holder_store() = default;

    virtual ownership release(const std::string& owner) const = 0;
    virtual ownership extend(const std::string& owner) const = 0;

    [[nodiscard]] virtual store_kind kind() const noexcept = 0;

    [[nodiscard]] virtual std::string new_owner_token() const { return labeled_token(); }

    [[nodiscard]] bool has_ttl() const noexcept { return usable_ttl_.has_value(); }

    /// Returns until when a holder may rely on a lease that it requests now, in terms of os::time_with_suspensions().
    [[nodiscard]] std::chrono::nanoseconds new_lease_end() const noexcept {
        return usable_ttl_ ? os::time_with_suspensions() + *usable_ttl_ : (std::chrono::nanoseconds::max)();
    }

    /// Calls `operation`, and calls it once more if a new connection may succeed where the old one has failed.
    template <class Operation>
    auto with_one_retry(const Operation& operation) const {
        auto outcome = effect::none;
        for (bool is_retry = false;; is_retry = true) {
            try {
                return operation();
            } catch (const final_error&) {
                throw;
            } catch (const error& failure) {
                if (failure.in_doubt()) outcome = effect::in_doubt;
                if (is_retry || !should_retry(failure)) throw error(failure.reason(), failure.text(), outcome);
            }
        }
    }

    /// Runs an operation that claims nothing, and whose failure therefore leaves nothing in doubt.
    template <class Operation>
    auto query(const Operation& operation) const try {
        return with_one_retry(operation);
    } catch (const error& failure) {
        throw error(failure.reason(), failure.text(), effect::none);
    }

    /// Returns the new end of the lease, which is in the past if `owner` no longer holds it.
    [[nodiscard]] std::chrono::nanoseconds extend_with_retry(const std::string& owner) const try {
        return with_one_retry([&] {
            const auto new_end = new_lease_end();
            const auto found = extend(owner);
            return found == ownership::ours ? new_end : os::time_with_suspensions();
        });
    } catch (const error& failure) {
        throw cannot("extend", failure);
    }

    /// Adds `verb` and the key to the message of an error.
    [[nodiscard]] error cannot(const std::string& verb, const error& cause) const {
        const auto outcome = cause.in_doubt() ? effect::in_doubt : effect::none;
        return {cause.reason(), "cannot " + verb + " \"" + printable(key) + "\": " + cause.text(), outcome};
    }

    session& redis;
    const std::string key;

protected:
    holder_store(basic::connection& server, std::string_view prefix, std::string_view name,
                 std::optional<std::chrono::nanoseconds> usable_ttl)
        : redis(*server.session_), key(std::string{prefix}.append(name)), usable_ttl_(usable_ttl) {
        constexpr std::size_t max_key_size = 1024 * 1024;
        if (name.empty()) throw error(errc::invalid_argument, "the name must not be empty");
        if (key.size() > max_key_size) throw error(errc::invalid_argument, "a key must not be longer than 1 MiB");
    }

    /// Subtracts from a TTL the margin, the resolution of the server's clock and an allowance for clock drift.
    [[nodiscard]] static std::chrono::nanoseconds usable_part(milliseconds ttl, std::optional<timespan> margin) {
        require_positive(ttl, "ttl");
        if (margin) require_not_negative(*margin, "margin");
        if (margin && *margin >= ttl) reject_duration(*margin, "margin", "must be less than the TTL");
        const std::chrono::nanoseconds whole = ttl;
        const auto usable =
            whole - (margin ? std::chrono::nanoseconds{*margin} : whole / 10) - milliseconds{1} - whole / 1'000;
        if (usable.count() <= 0) reject_duration(ttl, "ttl", "leaves no time before the margin");
        return usable;
    }

    /// Runs an EVAL command. The scripts are so short that EVALSHA, which needs a fallback, would gain little.
    ownership run_script(const command_words& eval) const try {
        return to_ownership(redis.command(eval).integer());
    } catch (const error& failure) {
        if (failure.reason() == errc::wrong_type && (!failure.in_doubt() || redis.may_resend()))
            return ownership::foreign;
        throw;
    }

private:
    [[nodiscard]] bool should_retry(const error& failure) const noexcept {
        const auto reason = failure.reason();
        if (!redis.can_reconnect()) return false;
        if (reason == errc::try_again) return failure.text().find(script_aborted_by_migration) != std::string::npos;
        if (reason == errc::timeout) return true;  // A gateway may have dropped an old connection silently.
        return reason == errc::connection_lost || reason == errc::read_only || reason == errc::master_down;
    }

    std::optional<std::chrono::nanoseconds> usable_ttl_;  // Empty if the lease never expires.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
