#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/basic/connection.hpp>

namespace tranca {
inline namespace v2_1 {
namespace detail {

/// What a release or extension script found. The values are the replies of the scripts.
enum class ownership { ours = 1, absent = 0, foreign = -1 };

/// The keys in which a basic primitive records its holders. A guard releases and extends its lease through this
/// interface, which lock_store and permit_store implement. Both operations are idempotent.
class holder_store {
public:
    virtual ~holder_store() = default;

    virtual ownership release(const std::string& owner) const = 0;
    virtual ownership extend(const std::string& owner) const = 0;

    /// Returns the Redis type of the key, which determines the permissions that the scripts need.
    [[nodiscard]] virtual const char* key_type() const noexcept = 0;

    /// Returns until when a holder may rely on a lease that it requests now, in terms of os::time_with_suspensions().
    [[nodiscard]] std::chrono::nanoseconds new_lease_end() const noexcept {
        return usable_ttl_ ? os::time_with_suspensions() + *usable_ttl_ : (std::chrono::nanoseconds::max)();
    }

    /// Returns whether a new connection may succeed at once, because servers and firewalls close idle connections.
    [[nodiscard]] bool should_retry(const error& failure) const noexcept {
        return failure.reason() == errc::connection_lost && !redis.is_borrowed();
    }

    /// Calls `operation`, and calls it again if should_retry() allows. Adds `verb` and the key to the final error.
    template <class Operation>
    auto with_one_retry(const char* verb, const Operation& operation) const {
        auto outcome = effect::none;
        for (bool is_retry = false;; is_retry = true) {
            try {
                return operation();
            } catch (const error& failure) {
                if (failure.in_doubt()) outcome = effect::in_doubt;
                if (!is_retry && should_retry(failure)) continue;
                throw error(failure.reason(),
                            std::string{"cannot "} + verb + " \"" + printable(key) + "\": " + failure.text(), outcome);
            }
        }
    }

    basic::connection& redis;
    const std::string key;

protected:
    holder_store(basic::connection& server, std::string_view prefix, std::string_view name,
                 std::optional<std::chrono::nanoseconds> usable_ttl)
        : redis(server), key(std::string{prefix}.append(name)), usable_ttl_(usable_ttl) {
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
    ownership run_script(const basic::connection::arguments& eval) const try {
        const auto result = redis.command(eval).integer();
        if (result < -1 || result > 1) throw error(errc::protocol, "expected 1, 0 or -1");
        return static_cast<ownership>(result);
    } catch (const error& failure) {
        if (failure.reason() == errc::wrong_type && !failure.in_doubt()) return ownership::foreign;
        throw;
    }

private:
    std::optional<std::chrono::nanoseconds> usable_ttl_;  // Empty if the lease never expires.
};

}  // namespace detail
}  // namespace v2_1
}  // namespace tranca
