#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include <tranca/detail/leases/server_store.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Produces the scores of permits, which are seconds since 1970 as in *Redis in Action*.
class permit_clock {
public:
    explicit permit_clock(const semaphore_options& options) : read_(options.now), ttl_(options.ttl) {}

    [[nodiscard]] std::string now() const { return score(milliseconds::zero()); }
    [[nodiscard]] std::string one_ttl_ago() const { return score(ttl_); }

private:
    // Formats the time `age` ago as "<microseconds>e-6", because a decimal point would depend on the locale.
    [[nodiscard]] std::string score(milliseconds age) const {
        const auto time = read_ ? read_() : std::chrono::system_clock::now();
        return std::to_string((std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()) - age).count()) +
               "e-6";
    }

    wall_clock read_;
    milliseconds ttl_;
};

/// The sorted set of a clock_semaphore, fair_semaphore or guarded_semaphore. Each owner token is scored by the time of
/// its last refresh.
class permit_store final : public semaphore_store {
public:
    /// `order_key` names a second sorted set of the same holders, if the semaphore has one.
    permit_store(const connection& server, std::string_view name, const semaphore_options& options,
                 std::string order_key = {})
        : semaphore_store(server, "", name, lease_terms{options.ttl, options.margin}),
          order_key_(std::move(order_key)),
          clock_(options) {
        if (ends_with(name, ":owner") || ends_with(name, ":counter"))
            throw error(errc::invalid_argument,
                        "the name " + printable(name) + " is reserved for a key of another semaphore");
    }

    // Follows "Redis in Action", listings 6.13 and 6.15.
    arguments release_command(const std::string& owner) const override {
        constexpr std::string_view remove_permit = R"lua(
local owner, one_ttl_ago = ARGV[1], ARGV[2]
local score = redis.call('ZSCORE', KEYS[1], owner)
redis.call('ZREM', KEYS[1], owner)
if KEYS[2] then redis.call('ZREM', KEYS[2], owner) end
if not score or tonumber(score) <= tonumber(one_ttl_ago) then return 0 end
return 1
)lua";
        if (order_key_.empty()) return {"EVAL", remove_permit, "1", key, owner, clock_.one_ttl_ago()};
        return {"EVAL", remove_permit, "2", key, order_key_, owner, clock_.one_ttl_ago()};
    }

    // Follows listing 6.16, except that a lost or expired permit is never restored, and a delayed request never lowers
    // the score. The ZREM removes nothing. It is there because a server that is out of memory accepts ZADD only from a
    // script that has already run a write command.
    arguments extend_command(const std::string& owner) const override {
        constexpr std::string_view refresh_permit = R"lua(
local owner, now, one_ttl_ago = ARGV[1], ARGV[2], ARGV[3]
local score = redis.call('ZSCORE', KEYS[1], owner)
if not score or tonumber(score) <= tonumber(one_ttl_ago) then return 0 end
if tonumber(score) < tonumber(now) then
  redis.call('ZREM', KEYS[1], '')
  redis.call('ZADD', KEYS[1], now, owner)
end
return 1
)lua";
        return {"EVAL", refresh_permit, "1", key, owner, clock_.now(), clock_.one_ttl_ago()};
    }

    release_permissions permissions() const noexcept override { return release_permissions::permits; }

private:
    std::string order_key_;
    permit_clock clock_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
