#pragma once

/// @file
/// A semaphore that ranks clients by their clocks.

#include <cstdint>
#include <memory>
#include <string>

#include <tranca/detail/leases/permit_store.hpp>
#include <tranca/semaphores/counting_semaphore.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A counting semaphore that is a sorted set of timestamps. A client adds itself with the time of its own clock, and
/// has a permit if it ranks among the first `limit`. This is stage 4 of the tutorial.
///
/// The guard releases with `remove_permit`, which removes its owner token from the set. It extends with
/// `refresh_permit`, which updates the timestamp unless the permit has expired. Both scripts are in
/// detail/leases/permit_store.hpp.
///
/// **Failure mode:** a client whose clock is slow, or whose request is delayed, ranks before the current holders and
/// exceeds the limit. fair_semaphore tolerates a slow clock, and guarded_semaphore tolerates both.
///
/// **All clients must use the same TTL**, because each one expires the permits of the others. **The name is the whole
/// key**, so an attempt deletes the members of any other sorted set with that name.
///
/// Each attempt runs EXEC, which cancels any WATCH on a borrowed context.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.3.1, listing 6.12.
class clock_semaphore final : public counting_semaphore {
public:
    /// Creates a handle to a semaphore, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name The Redis key, which must not be empty or end in ":owner" or ":counter".
    /// @param limit The number of permits, which must be positive.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name, limit or option.
    clock_semaphore(const connection& server, detail::lock_name name, std::int64_t limit,
                    const semaphore_options& options = {})
        : counting_semaphore(std::make_shared<detail::permit_store>(server, name, options), limit,
                             {options.poll, options.max_poll}),
          clock_(options) {}

private:
    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        const auto results = redis.transaction({
            {"ZREMRANGEBYSCORE", main_key(), "-inf", clock_.one_ttl_ago()},
            {"ZADD", main_key(), clock_.now(), owner},
            {"ZRANK", main_key(), owner},
        });
        const auto rank = results[2].integer();
        if (rank < limit()) return true;

        redis.command({"ZREM", main_key(), owner});
        return false;
    }

    // If the application's client resends a claim, both executions get the same rank, so "full" needs no second check.
    bool confirm_claim(detail::claim_requests& /*redis*/, const std::string& /*owner*/) const override { return false; }

    std::int64_t count_holders() const override {
        return store().redis.command({"ZCOUNT", main_key(), "(" + clock_.one_ttl_ago(), "+inf"}).integer();
    }

    detail::permit_clock clock_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
