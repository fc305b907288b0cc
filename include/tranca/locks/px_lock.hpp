#pragma once

/// @file
/// A lock that uses an atomic SET NX PX.

#include <memory>
#include <string>

#include <tranca/detail/leases/claim_and_read.hpp>
#include <tranca/detail/leases/lock_store.hpp>
#include <tranca/detail/leases/server_primitive.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// An exclusive lock with a TTL, acquired with one atomic SET NX PX. It can share a key with any other client that
/// follows the same pattern. This is stage 3 of the tutorial, and the first that is fit for production.
///
/// @code
/// const tranca::px_lock invoices{connection, "invoices", {30s}};
/// if (auto held = invoices.try_acquire_for(5s)) do_work();
/// @endcode
///
/// Waiting processes poll, so they are served in no order, and one that acquires again without a pause can starve the
/// others. **Use fifo_lock if processes often wait for each other, or take the lock in a loop.**
///
/// The value of the key is a random owner token. A plain DEL could free the lock of the next holder once the TTL has
/// passed, so the guard releases with an atomic check-and-delete: a Lua script that runs GET, and then DEL only if the
/// token is still its own. An extension makes the same check before PEXPIRE. The scripts are `check_and_delete` and
/// `check_and_expire` in detail/protocol/lock_scripts.hpp.
///
/// **Failure mode:** a holder that is paused beyond its TTL can still write after the next holder has started.
/// guard::commit() fixes this for data in the same Redis. For other data, fenced_lock has a fencing token, by which
/// the storage can reject that write.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: the Redis documentation of SET, section "Patterns".
class px_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    px_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::lock_store>(server, name, options),
                           {options.poll, options.max_poll}) {}

    /// Returns a handle to the same lock whose acquire also runs `reads`, so that an update takes two round trips.
    ///
    /// @code
    /// const tranca::px_lock stock{connection, "stock"};
    /// auto held = stock.reading({{"SISMEMBER", "stock", "lamp"}}).acquire();
    /// if (held.replies()[0].integer() == 1) held.commit({{"SREM", "stock", "lamp"}, {"RPUSH", "orders", "lamp"}});
    /// @endcode
    ///
    /// The commands run in the script that takes the lock, with the limits of guard::transaction(). If one of them
    /// fails, the acquire throws an error with its index, and leaves no lock behind.
    ///
    /// @param reads One or more commands that only read, such as GET, HGETALL or ZSCORE. They follow any that this
    ///     object already has.
    /// @return the handle, whose guards have the results in guard::replies().
    /// @throws error with errc::invalid_argument for a command that is not known to be read-only, or if the connection
    ///     forwards with delivery::may_resend.
    [[nodiscard]] px_lock reading(const command_list& reads) const {
        try {
            detail::require_reads(store(), detail::words_of(reads));
        } catch (const error& failure) {
            throw store().cannot("read under", failure);
        }
        px_lock result = *this;
        result.reads_.insert(result.reads_.end(), reads.begin(), reads.end());
        return result;
    }

    /// Returns who holds the lock, for diagnosis. See acquirable::holder_info.
    using server_primitive::holder;

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        if (!reads_.empty())
            return detail::claim_and_read(redis, main_key(), owner, store().ttl_ms, detail::words_of(reads_));
        return redis.command({"SET", main_key(), owner, "NX", "PX", store().ttl_ms}).succeeded();
    }

    command_list reads_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
