#pragma once

// The scripts of a mutex. A multi_mutex uses the same keys for each name, and a quorum_mutex on each node.
//
//   lock   "<token>-<label>"; the 33rd character is '+' instead of '-' if a release must wake a waiter.
//          A value that does not begin with 32 hexadecimal digits ('%X' finds the first other character) is never changed.
//   fence  an empty stream, whose last id is the last fencing number: ids always grow, by the server's clock or by one.
//          Its key ends in :fences, since version 0.1.0 has another type in :fence.
//   wake   a list; a waiter sleeps on it by BLPOP, and each element wakes one
//
// attempt::first of a mutex uses no script: it pipelines `SET lock VALUE NX PX ttl`, `XADD fence MAXLEN 0 * f 1` and PEXPIRE.
// While a waiter sleeps, the lock's value has '+', or a waiter that is awake will write it. See tests/models/m7_wait.pml.
// A waiter that finds the lock taken writes '+'. A waiter that wins after a sleep creates the key with '+': others may still sleep.

#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

namespace scripts {

// A waiter's attempt.
// KEYS lock, fence (if wanted)   ARGV value, ttl in ms
// Reply: the fence as a stream id, or OK without a fence. If busy: the ms left of the holder's lease (-1: no ttl)
inline constexpr script acquire_mutex{R"lua(
local value = redis.call('GET', KEYS[1])
if value then
  -- Set the waiters flag only in a tranca value: another program's lock must not change.
  if string.sub(value, 33, 33) == '-' and string.find(value, '%X') == 33 then redis.call('SETRANGE', KEYS[1], '32', '+') end
  return redis.call('PTTL', KEYS[1])
end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
if not KEYS[2] then return redis.status_reply('OK') end
local id = redis.call('XADD', KEYS[2], 'MAXLEN', '0', '*', 'f', '1')
local milliseconds, sequence = string.match(id, '(%d+)-(%d+)')
if tonumber(sequence) >= 64 then  -- a fence has room for 64 ids a millisecond; more occur if the clock was set back
  id = string.format('%.0f-0', milliseconds + 1)
  redis.call('XADD', KEYS[2], 'MAXLEN', '0', id, 'f', '1')
end
redis.call('PEXPIRE', KEYS[2], '900000')
return id
)lua"};

// All names or none.
// KEYS locks, then their fences   ARGV value, ttl in ms, '1' to wait
// Reply: the common fence as a stream id. If busy: {index of the busy name, ms left of its lease (-1: no ttl)}
inline constexpr script acquire_multi{R"lua(
local count, highest = #KEYS / 2, 0
if redis.call('EXISTS', unpack(KEYS, 1, count)) > 0 then
  for i = 1, count do
    local value = redis.call('GET', KEYS[i])
    if value then
      if ARGV[3] == '1' and string.sub(value, 33, 33) == '-' and string.find(value, '%X') == 33 then redis.call('SETRANGE', KEYS[i], '32', '+') end
      return {i, redis.call('PTTL', KEYS[i])}
    end
  end
end
local ids = {}
for i = 1, count do
  ids[i] = redis.call('XADD', KEYS[count + i], 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(ids[i], '(%d+)-(%d+)')
  highest = math.max(highest, milliseconds * 64 + math.min(sequence, 64))  -- see acquire_mutex
end
local fence = string.format('%.0f-%d', math.floor(highest / 64), highest % 64)
for i = 1, count do
  if ids[i] ~= fence then redis.call('XADD', KEYS[count + i], 'MAXLEN', '0', fence, 'f', '1') end
  redis.call('PEXPIRE', KEYS[count + i], '900000')
  redis.call('SET', KEYS[i], ARGV[1], 'PX', ARGV[2])
end
return fence
)lua"};

// For names in several Cluster slots: raises the fence of each name to the largest one of all slots.
// KEYS fences   ARGV the largest fence as a stream id   Reply: 1
inline constexpr script raise_fences{R"lua(
for _, fence in ipairs(KEYS) do
  local result = redis.pcall('XADD', fence, 'MAXLEN', '0', ARGV[1], 'f', '1')
  if type(result) == 'table' and not string.find(result.err, 'smaller') then return result end  -- 'smaller': already large enough
  redis.call('PEXPIRE', fence, '900000')
end
return 1
)lua"};

// Renews many locks at once, since a script costs as much as ten plain commands.
// KEYS locks   ARGV ttl in ms, then the token of each   Reply for each: 1 done, 0 there is no lock, -1 another owner's
inline constexpr script extend_mutex{R"lua(
local results = redis.call('MGET', unpack(KEYS))
for i = 1, #results do
  local value = results[i]
  if not value then results[i] = 0
  elseif string.sub(value, 1, 32) ~= ARGV[i + 1] then results[i] = -1
  else results[i] = redis.call('PEXPIRE', KEYS[i], ARGV[1]) end
end
return results
)lua"};

// Also run by a waiter that gives up: it passes on a wake-up that it may have received.
// KEYS lock, wake   ARGV token   Reply: 1 released, 0 there was no lock, -1 it is another owner's
inline constexpr script release_mutex{R"lua(
local value = redis.call('GET', KEYS[1])
local waiters_flag = value and string.sub(value, 33, 33)
if value and string.sub(value, 1, 32) ~= ARGV[1] then
  if waiters_flag == '-' and string.find(value, '%X') == 33 then redis.call('SETRANGE', KEYS[1], '32', '+') end
  return -1
end
local released = redis.call('DEL', KEYS[1])
if waiters_flag ~= '-' and redis.call('LLEN', KEYS[2]) == 0 then
  redis.call('LPUSH', KEYS[2], '1')
  redis.call('PEXPIRE', KEYS[2], '2000')
end
return released
)lua"};

// The same for several names; it releases each name that the token holds, even if others are lost.
// KEYS locks, then their wake lists   ARGV token   Reply: the smallest of what release_mutex would reply
inline constexpr script release_multi{R"lua(
local result, count = 1, #KEYS / 2
for i = 1, count do
  local value = redis.pcall('GET', KEYS[i])
  local waiters_flag = type(value) == 'string' and string.sub(value, 33, 33)  -- also false for a key of another type
  if value and (not waiters_flag or string.sub(value, 1, 32) ~= ARGV[1]) then
    result = -1
    if waiters_flag == '-' and string.find(value, '%X') == 33 then redis.call('SETRANGE', KEYS[i], '32', '+') end
  else
    result = math.min(result, redis.call('DEL', KEYS[i]))
    if waiters_flag ~= '-' and redis.call('LLEN', KEYS[count + i]) == 0 then
      redis.call('LPUSH', KEYS[count + i], '1')
      redis.call('PEXPIRE', KEYS[count + i], '2000')
    end
  end
end
return result
)lua"};

}  // namespace scripts

/// What a mutex and a multi_mutex have in common.
class mutex_protocol_base : public protocol {
public:
    mutex_protocol_base(kinds kind, key name, milliseconds ttl, std::string label)
        : protocol(kind, std::move(name)), ttl_(ttl), label_(std::move(label)) {}

    /// Uses a key that is never held. Otherwise the script could return before DEL and LPUSH, and not check those rights.
    request probe(const token& nobody) const override {
        return scripts::release_mutex.call({key_for("probe"), key_for("wake")}, nobody);
    }

protected:
    std::string value_for(const token& owner, attempt how) const {
        return std::string{owner.text()} + (how == attempt::after_sleep ? "+" : "-") + label_or_default(label_);
    }
    static milliseconds time_left(const reply_view& ttl) {
        return ttl.integer() < 0 ? milliseconds::max() : milliseconds{ttl.integer()};
    }

    milliseconds ttl_;
    std::string label_;
};

/// One name.
class mutex_protocol final : public mutex_protocol_base {
public:
    mutex_protocol(key name, milliseconds ttl, std::string label, fencing fences)
        : mutex_protocol_base(kinds::mutex, std::move(name), ttl, std::move(label)),
          fence_(fences == fencing::on ? key_for("fences") : "") {}

    request acquire(const token& owner, attempt how) const override {
        if (how != attempt::first)
            return scripts::acquire_mutex.call({main_key(), fence_}, value_for(owner, how), ttl_);
        auto made = set_if_free(owner, how);
        if (!fence_.empty()) made.add("XADD", fence_, "MAXLEN", 0, "*", "f", 1).add("PEXPIRE", fence_, fence_life);
        return made;
    }

    acquire_result read(std::span<const reply> replies) const override {
        const auto& received = replies.front();
        if (received.is_nil()) return refusal{};
        if (received.what() == reply_view::kind::integer) return refusal{.retry_after = time_left(received)};
        const bool is_plain = replies.size() > 1 || fence_.empty();
        if (is_plain && !received.is_ok()) throw error(errc::protocol, "neither OK nor a refusal");
        if (fence_.empty()) return grant{};
        // The fence is the second reply to a plain attempt, and the only reply to a script.
        const auto fence = fence_of(replies.size() > 1 ? replies[1].text() : received.text());
        return fence == 0 ? acquire_result{incomplete{}} : acquire_result{grant{.fence = fence}};
    }

    request set_if_free(const token& owner, attempt how) const override {
        return request{"SET", name(), value_for(owner, how), "NX", "PX", ttl_};
    }
    request release(const token& owner, const grant&) const override {
        return scripts::release_mutex.call({main_key(), wake_}, owner);
    }
    request extend(const token& owner, const grant&, milliseconds ttl) const override {
        return scripts::extend_mutex.call({main_key()}, ttl, owner);
    }
    std::string wake_list(const token&, const refusal&) const override { return wake_; }
    bool has_plain_attempt() const noexcept override { return true; }

    /// This limit matters only if a wake-up is lost. It grows with the wait, so that long waits cost the server less.
    clock::duration longest_sleep(clock::duration waited) const noexcept override {
        return std::clamp<clock::duration>(waited / 2, milliseconds{3'000}, milliseconds{15'000});
    }

private:
    std::string fence_;  // empty: none is wanted
    std::string wake_ = key_for("wake");
};

/// One or more names, all or none, in one Cluster slot. Each is a mutex of that name.
class multi_mutex_protocol final : public mutex_protocol_base {
public:
    multi_mutex_protocol(const std::vector<std::string>& keys, milliseconds ttl, std::string label)
        : mutex_protocol_base(kinds::multi, key{keys.front()}, ttl, std::move(label)), locks_(keys) {
        for (const auto& lock : locks_) {
            locks_and_fences_.push_back(helper_key(lock, "fences"));
            locks_and_wakes_.push_back(helper_key(lock, "wake"));
        }
    }

    request acquire(const token& owner, attempt how) const override {
        return scripts::acquire_multi.call(locks_and_fences_, value_for(owner, how), ttl_,
                                           how == attempt::first ? 0 : 1);
    }

    acquire_result read(std::span<const reply> replies) const override {
        const auto& received = replies.front();
        if (received.what() == reply_view::kind::text) return grant{.fence = fence_of(received.text())};
        const auto which = received[0].integer();
        if (which < 1 || which > static_cast<std::int64_t>(locks_.size()))
            throw error(errc::protocol, "a name that was not asked for is taken");
        return refusal{
            .retry_after = time_left(received[1]), .which = static_cast<std::size_t>(which - 1), .wake_another = true};
    }

    request release(const token& owner, const grant&) const override {
        return scripts::release_multi.call(locks_and_wakes_, owner);
    }
    request extend(const token& owner, const grant&, milliseconds ttl) const override {
        return scripts::extend_mutex.call(locks_, ttl, std::vector(locks_.size(), owner.text()));
    }
    std::string wake_list(const token&, const refusal& why) const override {
        return locks_and_wakes_[locks_.size() + why.which];
    }

    /// For names in several Cluster slots: later holders of each name get fences larger than `fence`. The reply is 1.
    request raise_fences(std::uint64_t fence) const {
        return scripts::raise_fences.call(std::span{locks_and_fences_}.subspan(locks_.size()), id_of(fence));
    }

private:
    std::vector<std::string> locks_;
    std::vector<std::string> locks_and_fences_ = locks_;
    std::vector<std::string> locks_and_wakes_ = locks_;
};

}  // namespace tranca::detail
