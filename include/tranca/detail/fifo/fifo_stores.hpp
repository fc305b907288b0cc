#pragma once

#include <string>
#include <string_view>

#include <tranca/detail/fifo/fifo_scripts.hpp>
#include <tranca/detail/fifo/fifo_wait.hpp>
#include <tranca/detail/leases/lock_store.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The key of a lock whose release wakes the next waiter.
class writer_store final : public lock_store {
public:
    using lock_store::lock_store;

    const ticket_queue* queue() const noexcept override { return &queue_; }

    arguments release_command(const std::string& owner) const override {
        constexpr std::string_view delete_and_wake = R"lua(
local lock, owner, queue = KEYS[1], ARGV[1], KEYS[1] .. ARGV[2]
local holder = redis.call('GET', lock)
if holder and holder ~= owner then return -1 end
local deleted = redis.call('DEL', lock)
pcall(wake, queue)
return deleted
)lua";
        return {"EVAL", std::string{wake_function}.append(delete_and_wake), "1", key, owner, queue_.suffix};
    }

private:
    const ticket_queue queue_{redis, ticket_queue::role::writer, key};
};

/// The functions that the scripts of a reader share. The lock's own key says "readers" until the longest lease ends,
/// which keeps every other lock of that name out.
inline constexpr std::string_view reader_functions = R"lua(
local function server_time()
  local time = redis.call('TIME')
  return time[1] * 1000 + math.floor(time[2] / 1000)
end

local function keep_until(lock, readers, expiry)
  redis.call('PEXPIREAT', readers, expiry)
  redis.call('SET', lock, 'readers')
  redis.call('PEXPIREAT', lock, expiry)
end

local function set_lease(lock, readers, owner, ttl)
  local now = server_time()
  local expiry = redis.call('ZSCORE', readers, owner) or 0
  redis.call('ZADD', readers, math.max(expiry, now + ttl), owner)
  redis.call('ZREMRANGEBYSCORE', readers, '-inf', now)
  keep_until(lock, readers, redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES')[2])
end
)lua";

/// The sorted set of a lock's readers, each of which is scored by its expiry in milliseconds on the server's clock.
class reader_store final : public server_store {
public:
    reader_store(const connection& server, std::string_view name, const lock_options& options)
        : server_store(server, options.prefix, name, lease_terms{options.ttl, options.margin}) {}

    const ticket_queue* queue() const noexcept override { return &queue_; }

    // The script reads first, because during a slot migration it cannot access a key that it has just emptied.
    arguments release_command(const std::string& owner) const override {
        constexpr std::string_view remove_reader = R"lua(
local lock, readers, owner, queue = KEYS[1], KEYS[2], ARGV[1], KEYS[1] .. ARGV[2]
local holder = redis.call('GET', lock)
local expiry = redis.call('ZSCORE', readers, owner)
if holder and holder ~= 'readers' then return -1 end
if not holder or not expiry then return 0 end
local now = server_time()
local last, others_expiry = unpack(redis.call('ZRANGE', readers, -1, -1, 'WITHSCORES'))
if last == owner then others_expiry = redis.call('ZRANGE', readers, -2, -2, 'WITHSCORES')[2] end
if others_expiry and tonumber(others_expiry) > now then
  redis.call('ZREM', readers, owner)
  keep_until(lock, readers, others_expiry)
else
  redis.call('DEL', lock, readers)
  pcall(wake, queue)
end
return tonumber(expiry) > now and 1 or 0
)lua";
        const auto script = std::string{wake_function}.append(reader_functions).append(remove_reader);
        return {"EVAL", script, "2", key, readers_key, owner, queue_.suffix};
    }

    // Removing the expired readers comes first, because a server that is out of memory accepts ZADD only after the
    // script's first write.
    arguments extend_command(const std::string& owner) const override {
        constexpr std::string_view refresh_reader = R"lua(
local lock, readers, owner, ttl = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
if redis.call('GET', lock) ~= 'readers' then return 0 end
redis.call('ZREMRANGEBYSCORE', readers, '-inf', server_time())
if not redis.call('ZSCORE', readers, owner) then return 0 end
set_lease(lock, readers, owner, ttl)
return 1
)lua";
        return {"EVAL", std::string{reader_functions}.append(refresh_reader), "2", key, readers_key, owner, ttl_ms};
    }

    prepared_transaction prepare_transaction(const std::string&, const std::vector<command_words>&,
                                             bool) const override {
        throw error(errc::invalid_argument, "a read lock does not support this, so take the write lock instead");
    }

    const std::string readers_key = helper_key(key, "readers");

private:
    release_permissions permissions() const noexcept override { return release_permissions::readers; }

    const ticket_queue queue_{redis, ticket_queue::role::reader, key};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
