#pragma once

/// @file
/// A lock that uses SETNX followed by PEXPIRE.

#include <memory>
#include <string>

#include <tranca/detail/leases/lock_store.hpp>
#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A lock that uses SETNX and then PEXPIRE, so that it expires if its holder crashes. This is stage 2 of the tutorial.
///
/// The guard releases with the script `check_and_delete` and extends with `check_and_expire`, both in
/// detail/protocol/lock_scripts.hpp. They run DEL or PEXPIRE only if the key still contains the guard's owner token.
///
/// **Failure mode:** the two commands are not atomic. A crash between them leaves a key without a TTL until another
/// client repairs it, and a delayed PEXPIRE can shorten the lease of the next holder. px_lock fixes this.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.2.5, listing 6.11 and its errata.
class timeout_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    timeout_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::lock_store>(server, name, options),
                           {options.poll, options.max_poll}) {}

    /// Returns who holds the lock, for diagnosis. See acquirable::holder_info.
    using server_primitive::holder;

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        if (redis.command({"SETNX", main_key(), owner}).succeeded())
            return redis.command({"PEXPIRE", main_key(), store().ttl_ms}).succeeded();

        // The holder may have crashed before it could set the TTL.
        constexpr int no_ttl = -1;
        if (redis.command({"TTL", main_key()}).integer() == no_ttl)
            redis.command({"PEXPIRE", main_key(), store().ttl_ms});
        return false;
    }
};

}  // namespace TRANCA_ABI
}  // namespace tranca
