#pragma once

/// @file
/// A lock that issues fencing tokens.

#include <memory>
#include <string>

#include <tranca/detail/leases/lock_store.hpp>
#include <tranca/detail/leases/server_primitive.hpp>
#include <tranca/detail/protocol/fence.hpp>
#include <tranca/detail/protocol/helper_key.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A px_lock that gives each holder a fencing token, which is larger than those of all earlier holders.
/// Storage outside Redis can then reject the write of a paused holder, because it has already seen a larger token.
///
/// @code
/// const tranca::fenced_lock ledger{connection, "ledger", {30s}};
/// const auto held = ledger.acquire();
/// const auto token = held.fence().value();
/// const auto balance = read_from_storage(token);  // Records the token, which must exceed all earlier ones.
/// write_to_storage(token, balance + 10, "T-17");  // Requires the recorded token, and applies each job ID once.
/// @endcode
///
/// **The read must record the token too.** Otherwise, a former holder can still write between it and the write. A retry
/// has a valid new token, so only the job's ID stops it. docs/concepts.md has the statements for SQL.
///
/// It excludes a px_lock of the same name. Its tokens follow the server's clock, so they keep increasing after a loss
/// of data unless that clock was set back, or a new master's clock is behind.
///
/// It is acquired with `fenced_claim_script()` in detail/protocol/fence.hpp. As for a px_lock, the guard releases with
/// `check_and_delete` and extends with `check_and_expire`, both in detail/protocol/lock_scripts.hpp.
///
/// **Failure mode:** as with every single lock, two clients that take two locks in opposite order deadlock until a
/// lease expires, and then both go on. multi_lock fixes this.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: Martin Kleppmann, "How to do distributed locking" (2016).
class fenced_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix. In a Cluster, braces must form a hash tag.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    fenced_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::lock_store>(server, name, options),
                           {options.poll, options.max_poll}),
          fences_key_(detail::helper_key(main_key(), "fences")) {}

    /// Returns who holds the lock, for diagnosis. See acquirable::holder_info.
    using server_primitive::holder;

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        const auto script = detail::fenced_claim_script();
        const auto id = redis.command({"EVAL", script, "2", main_key(), fences_key_, owner, store().ttl_ms});
        if (id.is_nil()) return false;
        redis.fence = detail::fence_of(id.text());
        return true;
    }

    // The default confirm_claim() only checks the owner, which yields no fencing token. A repeated claim finds its own
    // owner token, and returns a fencing token.
    bool confirm_claim(detail::claim_requests& redis, const std::string& owner) const override {
        return try_claim(redis, owner);
    }

    std::string fences_key_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
