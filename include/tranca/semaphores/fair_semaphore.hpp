#pragma once

/// @file
/// A semaphore that ranks clients by a counter on the server.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <tranca/detail/leases/permit_store.hpp>
#include <tranca/semaphores/counting_semaphore.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// A counting semaphore that ranks its clients by a counter on the server. Their clocks only expire permits, so they
/// need to agree only to within semaphore_options::margin. This is stage 5 of the tutorial.
///
/// The guard releases with `remove_permit`, which removes its owner token from both sorted sets. It extends with
/// `refresh_permit`, which updates the timestamp and keeps the rank. Both scripts are in
/// detail/leases/permit_store.hpp.
///
/// **Failure mode:** a client increments the counter in one round trip and is ranked in the next. Clients that overtake
/// it in between do not count against it, so any number of racing clients can get a permit. guarded_semaphore fixes
/// this. Under contention, a fair_semaphore exceeds its limit more often than a clock_semaphore with synchronized
/// clocks does.
///
/// **All clients must use the same TTL**, because each one expires the permits of the others. **The name is the whole
/// key**, so an attempt deletes the members of any other sorted set with that name.
///
/// The keys are NAME, NAME:owner and NAME:counter, of which the last is never deleted. Each attempt runs EXEC, which
/// cancels any WATCH on a borrowed context.
///
/// acquire() and its variants come from acquirable. Threads may share an object of this class.
///
/// Source: *Redis in Action*, section 6.3.2, listing 6.14.
class fair_semaphore final : public counting_semaphore {
public:
    /// Creates a handle to a semaphore, without contacting Redis.
    ///
    /// @param server The connection to use, of which this object and its guards keep a copy.
    /// @param name The main Redis key, which must not be empty or end in ":owner" or ":counter". In a Cluster, it needs
    ///     a hash tag, as in "{uploads}".
    /// @param limit The number of permits, which must be positive.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name, limit or option.
    fair_semaphore(const connection& server, detail::lock_name name, std::int64_t limit,
                   const semaphore_options& options = {})
        : counting_semaphore(std::make_shared<detail::permit_store>(server, name, options, order_key_of(name)), limit,
                             {options.poll, options.max_poll}),
          order_key_(order_key_of(name)),
          counter_key_(main_key() + ":counter"),
          clock_(options) {}

private:
    friend class guarded_semaphore;

    bool try_claim(detail::claim_requests& redis, const std::string& owner) const override {
        // Remove the expired permits from both sets, and take the next number.
        const auto counted = redis.transaction({
            {"ZREMRANGEBYSCORE", main_key(), "-inf", clock_.one_ttl_ago()},
            {"ZINTERSTORE", order_key_, "2", order_key_, main_key(), "WEIGHTS", "1", "0"},
            {"INCR", counter_key_},
        });
        const auto number = counted[2].integer();
        if (number > largest_exact_score) throw error(errc::server, "the semaphore's counter has overflowed");

        const auto ranked = redis.transaction({
            {"ZADD", main_key(), clock_.now(), owner},
            {"ZADD", order_key_, std::to_string(number), owner},
            {"ZRANK", order_key_, owner},
        });
        const auto rank = ranked[2].integer();
        if (rank < limit()) return true;

        redis.transaction({{"ZREM", main_key(), owner}, {"ZREM", order_key_, owner}});
        return false;
    }

    // If the application's client resends a claim, both executions get the same rank, so "full" needs no second check.
    bool confirm_claim(detail::claim_requests& /*redis*/, const std::string& /*owner*/) const override { return false; }

    std::int64_t count_holders() const override {
        return store().redis.command({"ZCOUNT", main_key(), "(" + clock_.one_ttl_ago(), "+inf"}).integer();
    }

    static std::string order_key_of(std::string_view name) { return std::string{name} + ":owner"; }

    static constexpr std::int64_t largest_exact_score = std::int64_t{1} << 53;  // Scores are doubles.

    std::string order_key_;
    std::string counter_key_;
    detail::permit_clock clock_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
