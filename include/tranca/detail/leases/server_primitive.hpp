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

/// A primitive whose keys are on one server. It implements its algorithm in try_claim(), and this class adds the owner
/// token, the lease, and the cleanup and retry after a failure.
class server_primitive : public acquirable {
protected:
    server_primitive(std::shared_ptr<const server_store> holders, poll_schedule polling) noexcept
        : acquirable(std::move(holders), polling) {}

    [[nodiscard]] const server_store& store() const noexcept { return store_as<server_store>(); }

    /// Asks Redis who holds the lock. This is public in the locks that have one key.
    [[nodiscard]] std::optional<holder_info> holder() const;

    guard attempt(lock_wait* wait) const override;

private:
    guard claim_with_retries(lock_wait* wait, recovery& retries) const;
    guard claim_once(lock_wait* wait) const;

    /// Runs the algorithm once, and returns whether the owner token `owner` now holds the lock.
    virtual bool try_claim(claim_requests& redis, const std::string& owner) const = 0;

    /// Returns whether `owner` holds the lock after all. A command that the application's client has resent finds the
    /// lock taken by its own first execution.
    virtual bool confirm_claim(claim_requests& /*redis*/, const std::string& owner) const {
        return store().send_extension(owner);
    }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/leases/server_primitive.ipp>
#endif
