#pragma once

/// @file
/// A lock that uses SETNX and never expires.

#include <memory>
#include <string>

#include <tranca/detail/leases/lock_store.hpp>
#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A lock that is a single SETNX, and never expires. Whoever creates the key holds the lock until they delete it. This
/// is stage 1 of the tutorial.
///
/// The guard releases with the script `check_and_delete` in detail/protocol/lock_scripts.hpp, which deletes the key
/// only if it still contains the guard's owner token. There is no TTL to extend, so guard::extend() only checks that
/// token.
///
/// **Failure mode:** the key has no TTL, so a holder that crashes or loses its connection keeps the lock forever.
/// timeout_lock fixes this.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.2.3, listing 6.8.
class naive_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix.
    /// @param options The key prefix and the polling interval.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    naive_lock(const connection& server, detail::lock_name name, const naive_lock_options& options = {})
        : server_primitive(std::make_shared<detail::lock_store>(server, name, options),
                           {options.poll, options.max_poll}) {}

    /// Returns who holds the lock, for diagnosis. See acquirable::holder_info.
    using server_primitive::holder;

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        return redis.command({"SETNX", main_key(), owner}).succeeded();
    }
};

}  // namespace TRANCA_ABI
}  // namespace tranca
