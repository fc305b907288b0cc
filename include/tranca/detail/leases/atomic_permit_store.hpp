#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <tranca/detail/leases/server_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The sorted set of an atomic_semaphore. Each owner token is scored by its expiry, in milliseconds on the server's
/// clock, and the key expires with the highest score.
class atomic_permit_store final : public semaphore_store {
public:
    atomic_permit_store(const connection& server, std::string_view name, std::int64_t limit,
                        const atomic_semaphore_options& options)
        : semaphore_store(server, options.prefix, name, lease_terms{options.ttl, options.margin}), limit_(limit) {}

    // The script does all its reads before ZREM. Removing the last permit deletes the key, and during a slot migration
    // a script cannot access a key that no longer exists.
    arguments release_command(const std::string& owner) const override {
        constexpr std::string_view remove_permit = R"lua(
local owner = ARGV[1]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local expiry = redis.call('ZSCORE', KEYS[1], owner)
local _, previous_expiry, last = unpack(redis.call('ZRANGE', KEYS[1], -2, -1, 'WITHSCORES'))
redis.call('ZREM', KEYS[1], owner)
if last == owner then redis.call('PEXPIREAT', KEYS[1], previous_expiry) end
if not expiry or tonumber(expiry) <= now then return 0 end
return 1
)lua";
        return {"EVAL", remove_permit, "1", key, owner};
    }

    // Removing the expired permits comes first, because a server that is out of memory accepts ZADD only after the
    // script's first write. A score is never lowered, in case the server's clock was set back.
    arguments extend_command(const std::string& owner) const override {
        constexpr std::string_view refresh_permit = R"lua(
local owner, ttl = ARGV[1], ARGV[2]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
local expiry = redis.call('ZSCORE', KEYS[1], owner)
if not expiry then return 0 end
if tonumber(expiry) < now + ttl then redis.call('ZADD', KEYS[1], now + ttl, owner) end
local last_expiry = redis.call('ZRANGE', KEYS[1], -1, -1, 'WITHSCORES')[2]
redis.call('PEXPIREAT', KEYS[1], last_expiry)
return 1
)lua";
        return {"EVAL", refresh_permit, "1", key, owner, ttl_ms};
    }

    release_permissions permissions() const noexcept override { return release_permissions::atomic_permits; }

    // The suffix shows an operator which limit each holder has enforced.
    std::string new_owner_token() const override {
        return holder_store::new_owner_token() + '/' + std::to_string(limit_);
    }

private:
    std::int64_t limit_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
