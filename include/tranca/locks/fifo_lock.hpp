#pragma once

/// @file
/// A lock whose waiters are served in order.

#include <memory>
#include <string>

#include <tranca/detail/fifo/fifo_stores.hpp>
#include <tranca/detail/leases/server_primitive.hpp>
#include <tranca/detail/protocol/fence.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A fenced_lock whose waiters are served in FIFO order across all processes, which other libraries call a fair lock. A
/// waiter takes a ticket in a queue on the server, blocks until a release wakes it, and claims the lock in its turn.
///
/// @code
/// const tranca::fifo_lock invoices{connection, "invoices", {30s}};
/// if (auto held = invoices.try_acquire_for(5s)) do_work();
/// @endcode
///
/// try_acquire() never passes the queue, and a wait that is shorter than the queue never succeeds. At most a quarter of
/// a connection's contexts block, and such a wait checks its stop token every 150 ms. Other waiters poll, as do all
/// that use the application's own context, pool or client.
///
/// The threads of a connection take their tickets one after another, each dated back to the start of its wait. If holds
/// are shorter than a round trip, another connection can get in between. A blocked waiter notices within 700 ms that
/// the lease of a crashed holder has expired.
///
/// Its fencing tokens are in sequence with those of a fenced_lock. Other locks of the same name exclude it, but ignore
/// the queue and wake nobody.
///
/// **Failure mode:** a waiter that is killed, paused or cut off stalls the lock for up to about two seconds.
///
/// Threads may share an object of this class.
///
/// Source: the ticket lock of Mellor-Crummey and Scott (1991), with tickets that expire.
class fifo_lock final : public detail::server_primitive {
public:
    /// Creates a handle to a lock, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name A non-empty name, which is appended to the key prefix. In a Cluster, braces must form a hash tag.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    fifo_lock(const connection& server, detail::lock_name name, const lock_options& options = {})
        : server_primitive(std::make_shared<detail::writer_store>(server, name, options),
                           {options.poll, options.max_poll}),
          fences_key_(detail::helper_key(main_key(), "fences")) {}

    /// Returns who holds the lock, which is "readers" for a read_lock. See acquirable::holder_info.
    using server_primitive::holder;

private:
    // must_wait() takes the ticket and checks its turn. A resent request succeeds if it finds its own lock.
    bool try_claim(detail::claim_requests& redis, const std::string& /*owner*/) const override {
        constexpr std::string_view claim = R"lua(
local lock, fences, owner, ttl = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
local holder = redis.call('GET', lock)
if holder ~= owner then
  local place = must_wait(not holder)
  if place then return place end
end
return set_with_fence(lock, fences, owner, ttl)
)lua";
        const auto id = redis.claim_in_turn(std::string{detail::set_with_fence_function}.append(claim), fences_key_);
        if (id) redis.fence = detail::fence_of(*id);
        return id.has_value();
    }

    // A guard needs its fencing token, so it is not enough to check who holds the lock.
    bool confirm_claim(detail::claim_requests& redis, const std::string& owner) const override {
        return try_claim(redis, owner);
    }

    std::string fences_key_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
