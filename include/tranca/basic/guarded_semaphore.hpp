#pragma once

/// @file
/// A semaphore whose acquire attempts are serialized by a lock.

#include <cstdint>
#include <string>
#include <string_view>

#include <tranca/basic/fair_semaphore.hpp>
#include <tranca/basic/px_lock.hpp>

namespace tranca {
inline namespace v2_1 {
namespace basic {

/// Stage 6: a fair_semaphore whose attempts run under a px_lock, so that no client can overtake another. This is the
/// basic semaphore to use in production. An attempt takes four round trips, and also reports the semaphore as busy if
/// it cannot get the lock in time.
///
/// @code
/// const tranca::basic::guarded_semaphore calls{connection, "api-calls", 5};
/// if (auto permit = calls.try_acquire_for(5s)) do_work();
/// @endcode
///
/// **Failure mode:** if a client is paused during an attempt until that lock expires, the race of fair_semaphore is
/// possible again. A fast clock also still expires the permits of others. tranca::semaphore fixes both by acquiring in
/// one script that uses the server's clock.
///
/// The keys are those of fair_semaphore and lock:NAME. Each attempt cancels any WATCH on the same connection.
/// Like its connection, this class is not thread-safe.
///
/// Source: *Redis in Action*, section 6.3.4, listing 6.17.
class guarded_semaphore final : public acquirable {
public:
    /// Creates a handle to a semaphore, without contacting Redis.
    ///
    /// @param server The connection to use, which must outlive this object and its guards.
    /// @param name The main Redis key, which must not be empty or end in ":owner" or ":counter".
    /// @param limit The number of permits, which must be positive.
    /// @param options The TTL of a permit and related settings.
    /// @param helper The settings of the lock. Its wait must be shorter than the TTL of a permit.
    /// @throws error with errc::invalid_argument for an invalid name, limit or option.
    guarded_semaphore(connection& server, std::string_view name, std::int64_t limit,
                      const semaphore_options& options = {}, const helper_lock_options& helper = {})
        : guarded_semaphore(fair_semaphore{server, name, limit, options}, helper) {
        detail::require_not_negative(helper.wait, "wait");
        if (helper.wait >= options.ttl)
            detail::reject_duration(helper.wait, "wait", "must be less than the permit's TTL");
    }

private:
    // Permits are released and extended exactly as those of the fair semaphore, so the base class is copied from it.
    guarded_semaphore(const fair_semaphore& permits, const helper_lock_options& helper)
        : acquirable(permits), permits_(permits), lock_(redis(), main_key(), {helper.ttl}), lock_wait_(helper.wait) {}

    bool try_claim(const std::string& owner) const override {
        const guard locked = lock_.try_acquire_for(lock_wait_);
        return locked && permits_.try_claim(owner);
    }

    fair_semaphore permits_;
    px_lock lock_;
    milliseconds lock_wait_;
};

}  // namespace basic
}  // namespace v2_1
}  // namespace tranca
