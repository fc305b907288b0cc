#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/connection.hpp>
#include <tranca/detail/protocol/ownership.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A TTL, and the part of it on which a holder may rely.
struct lease_terms {
    lease_terms(milliseconds full_ttl, std::optional<timespan> margin);

    milliseconds ttl;
    std::chrono::nanoseconds usable{};
};

/// The keys in which a primitive records its holders. A guard releases and extends its lease through this
/// interface. Both operations are idempotent.
class holder_store {
public:
    virtual ~holder_store() = default;
    holder_store(const holder_store&) = delete;

    [[nodiscard]] virtual arguments release_command(const std::string& owner) const = 0;
    [[nodiscard]] virtual arguments extend_command(const std::string& owner) const = 0;

    [[nodiscard]] virtual store_kind kind() const noexcept = 0;

    /// Returns whether the keys are strings that hold the owner token, which is not so for a semaphore.
    [[nodiscard]] bool is_lock() const noexcept {
        return kind() == store_kind::lock || kind() == store_kind::multi_lock;
    }

    [[nodiscard]] virtual std::string new_owner_token() const;

    ownership release(const std::string& owner) const;
    ownership extend(const std::string& owner) const;

    [[nodiscard]] bool has_ttl() const noexcept { return terms_.has_value(); }

    /// Returns until when a holder may rely on a lease that it requests now, in terms of os::time_with_suspensions().
    [[nodiscard]] std::chrono::nanoseconds new_lease_end() const noexcept {
        return terms_ ? os::time_with_suspensions() + terms_->usable : (std::chrono::nanoseconds::max)();
    }

    /// Begins a lock operation in the connection's recovery layer.
    [[nodiscard]] recovery begin(operation kind) const noexcept { return {redis, connection_->failures, kind}; }

    /// Runs an operation that claims nothing, and whose failure therefore leaves nothing in doubt.
    template <class Requests>
    auto query(const Requests& requests) const {
        try {
            return begin(operation::repeatable).run(requests);
        } catch (const error& failure) {
            throw with_effect(failure, effect::none);
        }
    }

    [[nodiscard]] const unconfirmed_releases& unconfirmed() const;

    [[nodiscard]] local_queues& waiters() const { return connection_->waiters.get(); }

    [[nodiscard]] const std::function<void(const event&)>& event_handler() const noexcept {
        return connection_->on_event;
    }

    /// Leaves a release to the connection's next lock operation. Nobody may use `owner` afterward.
    void release_later(const std::string& owner) const noexcept;

    /// Returns the new end of the lease, which is in the past if `owner` no longer holds it.
    [[nodiscard]] std::chrono::nanoseconds extend_lease(const std::string& owner) const;

    /// Returns the key for a message, or all the keys of a multi_lock.
    [[nodiscard]] std::string description() const;

    /// Adds `verb` and the key to the message of an error.
    [[nodiscard]] error cannot(const std::string& verb, const error& cause) const;

    session& redis;
    const std::vector<std::string> keys;  ///< Only a multi_lock has more than one.
    const std::string& key = keys.front();

protected:
    holder_store(const connection& server, std::vector<std::string> all_keys, std::optional<lease_terms> terms);

    holder_store(const connection& server, std::string_view prefix, std::string_view name,
                 std::optional<lease_terms> terms)
        : holder_store(server, std::vector{checked_key(prefix, name)}, terms) {}

    /// Returns `prefix` followed by `name`. Throws errc::invalid_argument if the name is empty or too long.
    [[nodiscard]] static std::string checked_key(std::string_view prefix, std::string_view name);

private:
    ownership run_script(const arguments& eval) const;

    std::shared_ptr<connection_state> connection_;
    std::optional<lease_terms> terms_;  // Empty if the lease never expires.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/holder_store.ipp>
#endif
