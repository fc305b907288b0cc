#pragma once

/// @file
/// A lock that uses an atomic SET NX PX.

#include <memory>
#include <string>
#include <string_view>

#include <tranca/basic/acquirable.hpp>
#include <tranca/detail/basic/lock_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace basic {

/// Stage 3: the two steps of timeout_lock as one atomic SET NX PX. This is the basic lock to use in production, and
/// it can share a key with any other client that follows the same pattern.
///
/// @code
/// const tranca::basic::px_lock invoices{connection, "invoices", {30s}};
/// if (auto held = invoices.try_acquire_for(5s)) do_work();
/// @endcode
///
/// **Failure mode:** a holder that is paused beyond its TTL can still write after the next holder has started.
/// guard::commit() fixes this for data in the same Redis. For other data, tranca::mutex has a fencing token, by which
/// the resource can reject that write.
///
/// Threads may share an object of this class.
///
/// Source: the Redis documentation of SET, section "Patterns".
class px_lock final : public acquirable {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, which must outlive this object and its guards.
    /// @param name A non-empty name, which is appended to the key prefix.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    px_lock(connection& server, std::string_view name, const lock_options& options = {})
        : acquirable(std::make_shared<detail::lock_store>(server, name, options), {options.poll, options.max_poll}),
          ttl_ms_(std::to_string(options.ttl.count())) {}

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        return redis.command({"SET", main_key(), owner, "NX", "PX", ttl_ms_}).succeeded();
    }

    std::string ttl_ms_;
};

}  // namespace basic
}  // namespace TRANCA_ABI
}  // namespace tranca
