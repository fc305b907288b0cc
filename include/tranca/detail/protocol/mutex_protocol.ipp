#include <tranca/detail/protocol/mutex_protocol.hpp>

#include <tranca/detail/protocol/queue_script.hpp>

namespace tranca::inline v1::detail {

namespace {

// Both scripts have the KEYS lock, queue, tickets, fences.

constexpr std::string_view mutex_fence = R"lua(
local function next_fence(fences, life)
  local id = redis.call('XADD', fences, 'MAXLEN', '0', '*', 'f', '1')
  -- A fence has room for 64 ids a millisecond. More occur if the clock was set back.
  local may_have_two_digits = #id > 15  -- behind 13 digits and a dash; this saves most of the parsing
  if may_have_two_digits and tonumber(string.match(id, '%d+$')) >= 64 then
    id = redis.call('XADD', fences, 'MAXLEN', '0', string.format('%.0f-0', string.match(id, '%d+') + 1), 'f', '1')
  end
  redis.call('PEXPIRE', fences, life)
  return id
end
)lua";

// After find_first_waiter: the ticket becomes the lease, and keeps its expiry. Sets `holder`; nil: nobody waits.
constexpr std::string_view mutex_hand_over = R"lua(
holder = is_unfinished and 'reserved' or waiter
if is_unfinished then
  redis.call('SET', KEYS[1], 'reserved', 'PX', '4000')  -- every live waiter asks within 3 s
elseif waiter then
  redis.call('HDEL', KEYS[3], waiter)
  redis.call('ZREM', KEYS[2], waiter)  -- a server without memory accepts SET only after another write
end
if waiter and waiter ~= caller then
  redis.call('SET', KEYS[1], waiter, 'PXAT', expiry)
  if channel ~= '' then  -- the grant stands, whatever fails here; without a fence the waiter asks and gets the error
    local has_fence, fence = false, nil
    if fence_life ~= '0' then has_fence, fence = pcall(next_fence, KEYS[4], fence_life) end
    redis.pcall('PUBLISH', channel, string.sub(waiter, 1, 32) .. ' ' .. stamp .. ' ' .. (has_fence and fence or ''))
  end
end
)lua";

// ARGV owner, ttl, life of the fence key ('0': no fence), and for a waiter its stamp and channel
// Reply: the fence as a stream id, or OK without a fence. If it is busy: see refuse_caller.
constexpr std::string_view acquire_start = R"lua(
local caller = ARGV[1]
if not caller then return end  -- the script is only being loaded
local holder = redis.call('GET', KEYS[1])
local is_repeated = holder == caller
if not holder or holder == 'reserved' then
  local front = redis.call('ZRANGE', KEYS[2], '0', '1')
)lua";

constexpr std::string_view acquire_grant = R"lua(
end
local owner, ttl, fence_life, stamp, channel = unpack(ARGV)
if not holder or holder == owner then
  if not is_repeated or redis.call('PTTL', KEYS[1]) < tonumber(ttl) then
    redis.call('SET', KEYS[1], owner, 'PX', ttl)
  end
  return fence_life == '0' and redis.status_reply('OK') or next_fence(KEYS[4], fence_life)
end
local _, dash_position = string.find(holder, '^%x*%-')
local is_of_tranca = dash_position == 33  -- after a token
local time_left, option = redis.call('PTTL', KEYS[1]), not (is_of_tranca or is_unfinished) and 'poll'
)lua";

// ARGV owner   Reply: 1 released, 0 there was no lock, -1 it is another owner's; see also is_unfinished()
constexpr std::string_view release_start = R"lua(
local owner, caller = ARGV[1], nil
local holder = redis.call('GET', KEYS[1])
local result = holder == owner and 1 or 0
if result == 0 then
  if redis.call('HDEL', KEYS[3], owner) == 1 then redis.call('ZREM', KEYS[2], owner) end
  if holder and holder ~= 'reserved' then return -1 end
end
local front = redis.call('ZRANGE', KEYS[2], '0', '1')
if not front[1] then
  redis.call('DEL', KEYS[1])
  return result
end
)lua";

constexpr std::string_view release_end = R"lua(
if not holder then redis.call('DEL', KEYS[1]) end
return is_unfinished and {result, 'unfinished'} or result
)lua";

// KEYS lock; for an adoption also fences; for a quorum also queue, tickets
// ARGV the old token, the new value, ttl, and for an adoption the fence's life
// Reply: 1 done, 0 there is no lock, -1 it is another owner's. An adoption that succeeds replies as an acquire does.
constexpr std::string_view mutex_transfer = R"lua(
local holder = redis.call('GET', KEYS[1])
if holder and string.sub(holder, 1, 32) == ARGV[1] then
  redis.call('PEXPIRE', KEYS[1], ARGV[3])  -- a server without memory accepts SET only after another write
  redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])
elseif holder ~= ARGV[2] then
  local is_quorum = #KEYS == 3
  if is_quorum then  -- the holder has won other masters, and may still wait on this one
    local waiter = ARGV[1] .. string.sub(ARGV[2], 33)  -- the old token with the label
    if redis.call('HDEL', KEYS[3], waiter) == 1 then redis.call('ZREM', KEYS[2], waiter) end
  end
  return holder and -1 or 0
end
if not ARGV[4] then return 1 end
return ARGV[4] == '0' and redis.status_reply('OK') or next_fence(KEYS[2], ARGV[4])
)lua";

}  // namespace

// Never destroyed: static guards release after main() has returned.

const script& scripts::acquire_mutex() {
    static const auto* const instance = new composed_script{
        queue_state, mutex_fence, acquire_start, find_first_waiter, mutex_hand_over, acquire_grant, refuse_caller};
    return instance->get();
}

const script& scripts::release_mutex() {
    static const auto* const instance =
        new composed_script{release_start, queue_state, mutex_fence, find_first_waiter, mutex_hand_over, release_end};
    return instance->get();
}

const script& scripts::transfer_mutex() {
    static const auto* const instance = new composed_script{mutex_fence, mutex_transfer};
    return instance->get();
}

std::string mutex_protocol::value_for(const token& owner) const {
    return fmt::format("{}-{}", owner.text(), label_or_default(label_));
}

request mutex_protocol::call_script(const script& which, const auto&... arguments) const {
    return which.call_with("4", main_key(), key_for("queue"), key_for("tickets"), key_for("fences"), arguments...);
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
    commands.add("XADD", fences, "MAXLEN", "0", "*", "f", "1").add("PEXPIRE", fences, fence_life_);
    return commands;
}

acquire_result mutex_protocol::read(std::span<const reply> replies) const {
    const auto& first = replies.front();
    const bool is_of_script = replies.size() == 1;  // or of a plain SET without a fence
    if (is_of_script && first.type() == reply_view::kind::array) return read_refusal(first);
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
    return scripts::extend_mutex.call({main_key()}, ttl, value_for(owner));
}

request mutex_protocol::transfer(transfer_kind purpose, const token& owner, const token& successor,
                                 milliseconds ttl) const {
    const auto& which = scripts::transfer_mutex();
    auto value = value_for(successor);
    if (purpose == transfer_kind::hand_off) value.replace(token::size + 1, value.npos, awaits_adoption);
    if (purpose == transfer_kind::adoption)
        return which.call_with("2", main_key(), key_for("fences"), owner, value, ttl, fence_life_);
    if (purpose == transfer_kind::quorum_retirement)
        return which.call_with("3", main_key(), key_for("queue"), key_for("tickets"), owner, value, ttl);
    return which.call({main_key()}, owner, value, ttl);
}

// Uses a key that is never held. Otherwise the script could return before DEL, and not check that right.
// A renewal reaches PTTL and PEXPIRE only for a lock that is held, so those rights are checked separately.
// The last command loads the script that acquires.
request mutex_protocol::probe(const token& nobody) const {
    const auto unused = key_for("probe");
    auto commands = scripts::release_mutex().call_with("4", unused, unused, unused, unused, value_for(nobody));
    commands.add("PTTL", unused).add("PEXPIRE", unused, 1);
    commands.add_request(script::with_text(scripts::acquire_mutex().call_with("1", unused)));
    return commands;
}

}  // namespace tranca::inline v1::detail
