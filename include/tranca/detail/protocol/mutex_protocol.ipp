#include <tranca/detail/protocol/mutex_protocol.hpp>

#include <tranca/detail/protocol/queue_script.hpp>

namespace tranca::detail {

namespace {

// Both scripts have the KEYS lock, queue, tickets, fences.
constexpr std::string_view mutex_functions = R"lua(
local function next_fence(life)
  local id = redis.call('XADD', KEYS[4], 'MAXLEN', '0', '*', 'f', '1')
  local milliseconds, sequence = string.match(id, '(%d+)-(%d+)')
  if tonumber(sequence) >= 64 then  -- a fence has room for 64 ids a millisecond; more occur if the clock was set back
    id = redis.call('XADD', KEYS[4], 'MAXLEN', '0', string.format('%.0f-0', milliseconds + 1), 'f', '1')
  end
  redis.call('PEXPIRE', KEYS[4], life)
  return id
end

-- The first live ticket becomes the lease, and keeps its expiry. Returns the lock's new value; nil: nobody waits.
local function hand_over(caller)
  local ticket = first_live_ticket(caller)
  if is_unfinished then
    redis.call('SET', KEYS[1], 'reserved', 'PX', '4000')  -- every live waiter asks within 3 s
    return 'reserved'
  end
  if not ticket then return end
  remove_ticket(ticket)  -- a server without memory accepts SET only after another write
  redis.call('SET', KEYS[1], ticket.owner, 'PXAT', ticket.expiry)
  local has_fence, fence = false, nil
  if ticket.channel ~= '' and ticket.fence_life ~= '0' then has_fence, fence = pcall(next_fence, ticket.fence_life) end
  notify(ticket, ticket.stamp, has_fence and fence or '')  -- if the fence failed, the waiter asks and gets the error
  return ticket.owner
end
)lua";

// ARGV owner, ttl, life of the fence key ('0': no fence), and for a waiter its stamp and channel
// Reply: the fence as a stream id, or OK without a fence. If it is busy: see refuse().
constexpr std::string_view mutex_acquire = R"lua(
local lock, owner, ttl, fence_life = KEYS[1], ARGV[1], ARGV[2], ARGV[3]
if not owner then return end  -- the script is only being loaded
local caller = {owner = owner, expiry = now + ttl, fence_life = fence_life, stamp = ARGV[4], channel = ARGV[5]}
local holder = redis.call('GET', lock)
if not holder or holder == 'reserved' then holder = hand_over(caller) end
if holder and holder ~= owner then
  local is_of_tranca = string.find(holder, '%X') == 33 and string.sub(holder, 33, 33) == '-'
  return refuse(caller, redis.call('PTTL', lock), not (is_of_tranca or is_unfinished) and 'poll')
end
if not holder or redis.call('PTTL', lock) < tonumber(ttl) then redis.call('SET', lock, owner, 'PX', ttl) end
return fence_life == '0' and redis.status_reply('OK') or next_fence(fence_life)
)lua";

// ARGV owner   Reply: 1 released, 0 there was no lock, -1 it is another owner's; see also is_unfinished()
// Without waiters it ends in its first part, before the cost of defining the functions.
constexpr std::string_view mutex_release = R"lua(
local lock, owner = KEYS[1], ARGV[1]
local holder = redis.call('GET', lock)
local result = holder == owner and 1 or 0
if result == 0 then
  if redis.call('HDEL', KEYS[3], owner) == 1 then redis.call('ZREM', KEYS[2], owner) end
  if holder and holder ~= 'reserved' then return -1 end
end
if redis.call('EXISTS', KEYS[2]) == 0 then
  redis.call('DEL', lock)
  return result
end
)lua";

constexpr std::string_view mutex_release_to_waiter = R"lua(
if not hand_over() then redis.call('DEL', lock) end
return is_unfinished and {result, 'unfinished'} or result
)lua";

}  // namespace

// Never destroyed: static guards release after main() has returned.

const script& scripts::acquire_mutex() {
    static const auto* const instance =
        new composed_script{queue_functions, refusal_functions, mutex_functions, mutex_acquire};
    return instance->get();
}

const script& scripts::release_mutex() {
    static const auto* const instance =
        new composed_script{mutex_release, queue_functions, mutex_functions, mutex_release_to_waiter};
    return instance->get();
}

joined_text mutex_protocol::value_for(const token& owner) const {
    return {owner.text(), "-", label_or_default(label_)};
}

request mutex_protocol::call_script(const script& which, const auto&... arguments) const {
    return which.call({main_key(), key_for("queue"), key_for("tickets"), key_for("fences")}, arguments...);
}

request mutex_protocol::acquire(const token& owner, const std::optional<ticket>& waiting) const {
    const auto& which = scripts::acquire_mutex();
    if (!waiting) return call_script(which, value_for(owner), ttl_, fence_life_);
    return call_script(which, value_for(owner), ttl_, fence_life_, waiting->stamp, waiting->channel);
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

request mutex_protocol::release(const token& owner) const {
    return call_script(scripts::release_mutex(), value_for(owner));
}

request mutex_protocol::extend(const token& owner, milliseconds ttl) const {
    return scripts::extend_mutex.call({main_key()}, ttl, owner);
}

request mutex_protocol::expire(const token& owner, milliseconds ttl) const {
    return scripts::expire_mutex.call({main_key()}, ttl, value_for(owner), value_for(owner.retired()));
}

// Uses a key that is never held. Otherwise the script could return before DEL, and not check that right.
// A renewal reaches PTTL and PEXPIRE only for a lock that is held, so those rights are checked separately.
// The last command loads the script that acquires.
request mutex_protocol::probe(const token& nobody) const {
    const auto unused = key_for("probe");
    auto commands = scripts::release_mutex().call({unused, unused, unused, unused}, value_for(nobody));
    commands.add("PTTL", unused).add("PEXPIRE", unused, 1);
    commands.add_request(script::with_text(scripts::acquire_mutex().call({unused})));
    return commands;
}

}  // namespace tranca::detail
