#include <tranca/detail/protocol/mutex_protocol.hpp>

#include <tranca/detail/protocol/queue_script.hpp>

namespace tranca::detail {

namespace {

// KEYS lock, queue, tickets, fences
// ARGV 'release', owner
//      Reply: 1 released, 0 there was no lock, -1 it is another owner's
// ARGV 'acquire', owner, ttl, life of the fence key ('0': no fence), and for a waiter its stamp and channel
//      Reply: the fence as a stream id, or OK without a fence. If it is busy: see refuse().
constexpr std::string_view mutex_head = R"lua(
local lock, queue, tickets, fences = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local operation, owner = ARGV[1], ARGV[2]
local holder, released = redis.call('GET', lock), nil
if operation == 'release' then
  if holder ~= owner then
    if redis.call('HDEL', tickets, owner) == 1 then redis.call('LREM', queue, '1', owner) end
    if holder then return -1 end
  end
  holder = false
end
local waiter = not holder and redis.call('LINDEX', queue, '0')
if operation == 'release' then
  if not waiter then return redis.call('DEL', lock) end
  released = redis.call('PEXPIRE', lock, '10')  -- the key must stay for the hand-over; see queue_script.hpp
end

local ttl, fence_life, stamp, channel = ARGV[3], ARGV[4], ARGV[5], ARGV[6]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
)lua";

constexpr std::string_view mutex_tail = R"lua(
local function next_fence(life)
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '(%d+)-(%d+)')
  if tonumber(sequence) >= 64 then  -- a fence has room for 64 ids a millisecond; more occur if the clock was set back
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, life)
  return id
end

-- The first live ticket becomes the lease, and keeps its expiry.
local ticket = first_live_ticket()
if ticket then
  holder = waiter
  redis.call('SET', lock, holder, 'PXAT', ticket.expiry)
  if ticket.channel ~= '' then
    local has_fence, fence = false, nil
    if ticket.fence_life ~= '0' then has_fence, fence = pcall(next_fence, ticket.fence_life) end
    notify(ticket, has_fence and fence or '')  -- if the fence failed, the waiter asks and gets the error
  end
  remove_first_waiter()
elseif released then
  redis.call('DEL', lock)
end
if released then return released end

if holder and holder ~= owner then
  local is_of_tranca = string.find(holder, '%X') == 33 and string.sub(holder, 33, 33) == '-'
  return refuse(redis.call('PTTL', lock), 'RPUSH', is_of_tranca)
end
redis.call('SET', lock, owner, 'PX', ttl)
return fence_life == '0' and redis.status_reply('OK') or next_fence(fence_life)
)lua";

}  // namespace

// Never destroyed: static guards release after main() has returned.
const script& scripts::mutex() {
    static const auto* const instance = new script_with_queue{mutex_head, mutex_tail};
    return instance->get();
}

std::string mutex_protocol::value_for(const token& owner) const {
    const auto& label = label_or_default(label_);
    std::string value;
    value.reserve(token::size + 1 + label.size());
    value.append(owner.text()).append("-").append(label);
    return value;
}

request mutex_protocol::call_script(const auto&... arguments) const {
    return scripts::mutex().call({main_key(), key_for("queue"), key_for("tickets"), key_for("fences")}, arguments...);
}

request mutex_protocol::acquire(const token& owner, const std::optional<ticket>& waiting) const {
    if (!waiting) return call_script("acquire", value_for(owner), ttl_, fence_life_);
    return call_script("acquire", value_for(owner), ttl_, fence_life_, waiting->stamp, waiting->channel);
}

request mutex_protocol::acquire_plainly(const token& owner) const {
    request commands{"SET", name(), value_for(owner), "NX", "PX", ttl_};
    if (!has_fences()) return commands;
    const auto fences = key_for("fences");
    commands.add("XADD", fences, "MAXLEN", 0, "*", "f", 1).add("PEXPIRE", fences, fence_life_);
    return commands;
}

acquire_result mutex_protocol::read(std::span<const reply> replies) const {
    const auto& first = replies.front();
    const bool is_of_script = replies.size() == 1;  // or of a plain SET without a fence
    if (is_of_script && first.what() == reply_view::kind::array) return read_refusal(first);
    if (is_of_script && has_fences()) return grant{.fence = required_fence_of(first.text())};
    if (!was_set(first)) return refusal{};
    if (!has_fences()) return grant{};
    const auto fence = fence_of(replies[1].text());
    if (fence == 0) return missing_fence{};
    return grant{.fence = fence};
}

std::optional<grant> mutex_protocol::read_notice(std::string_view fence) const try {
    return has_fences() ? grant{.fence = required_fence_of(fence)} : grant{};
} catch (const error&) {
    return std::nullopt;
}

request mutex_protocol::release(const token& owner) const { return call_script("release", value_for(owner)); }

request mutex_protocol::extend(const token& owner, milliseconds ttl) const {
    return scripts::extend_mutex.call({main_key()}, ttl, owner);
}

request mutex_protocol::expire(const token& owner, milliseconds ttl) const {
    return scripts::expire_mutex.call({main_key()}, ttl, value_for(owner), value_for(owner.retired()));
}

// Uses a key that is never held. Otherwise the script could return before DEL, and not check that right.
// A renewal reaches its PEXPIRE only for a lock that is held, so that right is checked separately.
request mutex_protocol::probe(const token& nobody) const {
    const auto unused = key_for("probe");
    auto commands = scripts::mutex().call({unused, unused, unused, unused}, "release", value_for(nobody));
    commands.add("PEXPIRE", unused, 1);
    return commands;
}

}  // namespace tranca::detail
