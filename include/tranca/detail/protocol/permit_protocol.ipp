#include <tranca/detail/protocol/permit_protocol.hpp>

#include <utility>

#include <tranca/detail/protocol/queue_script.hpp>

namespace tranca::inline v1::detail {

namespace {

// KEYS holders, queue, tickets, state
// ARGV operation, owner, the declared limit ('0' for a shared_mutex), and then for each operation:
//   'release'    all members that the owner may have
//   'acquire'    ttl, life of the state, and for a waiter its stamp and channel
//   'downgrade'  ttl, life of the state
//   'set_limit'  nothing
// Replies:
//   'release'    1 released, 0 it held nothing; see also is_unfinished()
//   'acquire'    'OK', or the fence and the numbers as one text; if it is busy, see refuse()
//                of a semaphore also: the recorded limit if that differs; 0 if the numbers of the grant were lost
//                of an upgrade also: -1 it holds nothing; 0 another upgrade waits
//   'downgrade'  the reader's fence as text; -1 it holds nothing
//   'set_limit'  1
//
// A release without waiters ends in this part, before the cost of defining the other functions.
constexpr std::string_view permits_release = R"lua(
local holders, state = KEYS[1], KEYS[4]
local operation, owner, limit = ARGV[1], ARGV[2], ARGV[3]
local function role_of(member) return string.match(member, '^|(%w+)|', 33) or '' end
local function is_numbered(member) return string.sub(role_of(member), -1) == 'n' end
local function numbers_field(member) return string.sub(member, 1, 32) end
local function with_flag(flags, number, flag)
  return string.sub(flags, 1, number) .. flag .. string.sub(flags, number + 2)
end

local released = operation == 'release' and math.min(redis.call('ZREM', holders, unpack(ARGV, 4)), 1)
if (released == 0 or operation == 'downgrade') and redis.call('HDEL', KEYS[3], owner) == 1 then
  redis.call('ZREM', KEYS[2], owner)
end
if released and is_numbered(owner) then
  local numbers, in_use = unpack(redis.call('HMGET', state, numbers_field(owner), 'in-use'))
  if released == 1 and numbers and in_use then
    for number in string.gmatch(numbers, '%d+') do in_use = with_flag(in_use, number, '0') end
    redis.call('HSET', state, 'in-use', in_use)
    redis.call('HDEL', state, numbers_field(owner))
  end
end
if released and redis.call('EXISTS', KEYS[2]) == 0 then return released end
)lua";

// The next three parts wrap two blocks of queue_script.hpp in functions: each opens one that the next closes.
// A ticket is a table {owner, expiry, fence_life, stamp, channel}.
constexpr std::string_view before_find_first_waiter = R"lua(
local caller = operation == 'acquire' and {owner = owner, expiry = now + ARGV[4], fence_life = ARGV[5], channel = ''}
local function first_live_ticket(caller)
  local front = redis.call('ZRANGE', KEYS[2], '0', '1')
)lua";

constexpr std::string_view before_refuse_caller = R"lua(
  if not waiter then return end
  return {owner = waiter, expiry = expiry, fence_life = fence_life, stamp = stamp, channel = channel}, not front[2]
end
local function refuse(time_left, option)
  local ttl, fence_life, stamp, channel = unpack(ARGV, 4)
)lua";

constexpr std::string_view holder_functions = R"lua(
end

-- The grant stands, whatever PUBLISH replies. A notice with the stamp '0' only makes the waiter ask.
local function notify(ticket, stamp, fence)
  if ticket.channel == '' then return end
  redis.pcall('PUBLISH', ticket.channel, string.sub(ticket.owner, 1, 32) .. ' ' .. stamp .. ' ' .. fence)
end

local function keep_for_at_least(key, life)
  if redis.call('PTTL', key) < tonumber(life) then redis.call('PEXPIRE', key, life) end
end

-- At least 4096 for each millisecond since 2012, as for a mutex. So it grows even if the state was lost.
local function next_fence(life)
  local last = redis.call('HGET', state, 'fence') or 0
  local fence = string.format('%.0f', math.max(last + 1, (now - 1325376000000) * 4096))
  redis.call('HSET', state, 'fence', fence)
  keep_for_at_least(state, life)
  return fence
end

-- Removes the leases that have expired.
local first = redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES')
if first[1] and first[2] - now < 0 then
  redis.call('ZREMRANGEBYSCORE', holders, '-inf', string.format('(%.0f', now))
  first = redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES')
end
local used = first[1] and redis.call('ZCARD', holders) or 0
local first_expiry = tonumber(first[2]) or math.huge

-- Makes the ticket's owner a holder of `weight` permits. For a holder it only extends the lease.
local function add_holder(ticket, weight)
  used = used + redis.call('ZADD', holders, 'GT', ticket.expiry, ticket.owner)
  for i = 2, weight do
    used = used + redis.call('ZADD', holders, 'GT', ticket.expiry, string.sub(ticket.owner, 1, 32) .. '#' .. i)
  end
  keep_for_at_least(holders, string.format('%.0f', ticket.expiry - now))
  steps_left, first_expiry = steps_left - weight + 1, math.min(first_expiry, ticket.expiry)
end

-- Calls serve(ticket) from the front of the queue, until that returns false. Returns the first ticket that is left.
local function serve_queue(serve)
  repeat
    local ticket, is_last = first_live_ticket(caller and owner)
    if not ticket then return end
    if caller and ticket.owner == owner then ticket = caller end  -- it gets its result in the reply
    if steps_left <= 0 then
      is_unfinished = true
      notify(ticket, '0', '')  -- its request continues the hand-over, also if the caller does not
      return ticket
    end
    if not serve(ticket) then return ticket end
    redis.call('HDEL', KEYS[3], ticket.owner)
    redis.call('ZREM', KEYS[2], ticket.owner)
    steps_left = steps_left - 1
  until is_last
end

-- Until the first lease or the first ticket ends.
local function time_left(first_ticket)
  local expiry = math.min(used > 0 and first_expiry or now + 1000, first_ticket and first_ticket.expiry or math.huge)
  return math.max(expiry - now, 1)
end
)lua";

constexpr std::string_view semaphore_operations = R"lua(
if operation == 'set_limit' then redis.call('HSET', state, 'limit', limit .. '*') end
local recorded = redis.call('HGET', state, 'limit')
if recorded and string.sub(recorded, -1) == '*' then
  keep_for_at_least(state, '86400000')
elseif caller and recorded and recorded ~= limit then
  return tonumber(recorded)
elseif caller and not recorded then
  redis.call('HSET', state, 'limit', limit)
  redis.call('PEXPIRE', state, caller.fence_life)
end
limit = tonumber(string.match(recorded or limit, '%d+'))

local function weight_of(member) return tonumber(string.match(role_of(member), '%d+')) or 1 end

-- Forgets the numbers of owners that have expired. nil: the state was lost, and a holder has not restored its numbers.
local function rebuild_numbers_in_use()
  local flags, is_holder = {}, {}
  for _, member in ipairs(redis.call('ZRANGE', holders, '0', '-1')) do
    local numbers = not is_numbered(member) and '' or redis.call('HGET', state, numbers_field(member))
    if not numbers then return end
    is_holder[numbers_field(member)] = true
    for number in string.gmatch(numbers, '%d+') do
      for _ = #flags, tonumber(number) do flags[#flags + 1] = '0' end
      flags[number + 1] = '1'
    end
  end
  for _, field in ipairs(redis.call('HKEYS', state)) do
    if #field == 32 and not is_holder[field] then redis.call('HDEL', state, field) end
  end
  return table.concat(flags)
end

local in_use
local function assign_numbers(ticket, weight)
  if not in_use then
    in_use = redis.call('HGET', state, 'in-use')
    if not in_use or select(2, string.gsub(in_use, '1', '')) ~= used then in_use = rebuild_numbers_in_use() end
    if not in_use then return false end
  end
  local numbers = ''
  for _ = 1, weight do
    local number = (string.find(in_use, '0', 1, true) or #in_use + 1) - 1
    in_use, numbers = with_flag(in_use, number, '1'), numbers .. ' ' .. number
  end
  redis.call('HSET', state, 'in-use', in_use, numbers_field(ticket.owner), numbers)
  keep_for_at_least(state, ticket.fence_life)
  return true
end

local function admit(ticket)
  local weight = weight_of(ticket.owner)
  if used + weight > limit or (is_numbered(ticket.owner) and not assign_numbers(ticket, weight)) then return false end
  add_holder(ticket, weight)
  return true
end

local first_ticket = serve_queue(function(ticket)
  if weight_of(ticket.owner) > limit then return true end  -- it can never fit, and must not block the queue
  if not admit(ticket) then return false end
  notify(ticket, ticket.stamp, '')
  return true
end)
if not caller then return released and is_unfinished and {released, 'unfinished'} or released or 1 end

-- A server without memory refuses only the first write of a script, so that must be the grant.
local is_granted = used > 0 and redis.call('ZSCORE', holders, owner)
if is_granted then add_holder(caller, weight_of(owner))
else is_granted = not first_ticket and not is_unfinished and admit(caller) end
keep_for_at_least(state, caller.fence_life)
if is_granted and not is_numbered(owner) then return 'OK' end
if is_granted then
  local numbers = redis.call('HGET', state, numbers_field(owner))
  return numbers and next_fence(caller.fence_life) .. numbers or 0
end
if weight_of(owner) > limit then  -- it gets no ticket, and asks again in a second
  return ARGV[6] and {1000, 1, -1} or {1000}
end
return refuse(time_left(first_ticket))
)lua";

constexpr std::string_view shared_mutex_operations = R"lua(
local has_readers = used > 0 and role_of(first[1]) == 'r'
local fence
local function current_fence(life)
  fence = fence or redis.call('HGET', state, 'fence') or next_fence(life)
  return fence
end
local function with_role(member, role) return string.sub(member, 1, 33) .. role .. string.sub(member, 35) end
local function holds_as(member, role) return used > 0 and redis.call('ZSCORE', holders, with_role(member, role)) end

-- Turns a reader into the writer, or back. The lease stays as it is.
local function change_role(member, old_role, new_role, life)
  redis.call('ZADD', holders, holds_as(member, old_role), with_role(member, new_role))
  redis.call('ZREM', holders, with_role(member, old_role))
  has_readers, fence = new_role == 'r', next_fence(life)
end

local function admit(ticket)
  local role = role_of(ticket.owner)
  if role == 'u' then
    if used > 1 then return false end
    change_role(ticket.owner, 'r', 'w', ticket.fence_life)
    return true
  end
  local is_first = used == 0
  if not is_first and not (role == 'r' and has_readers) then return false end
  add_holder(ticket, 1)
  if is_first then has_readers, fence = role == 'r', next_fence(ticket.fence_life) end
  if not is_first then keep_for_at_least(state, ticket.fence_life) end
  return true
end

if operation == 'downgrade' and holds_as(owner, 'w') then change_role(owner, 'w', 'r', ARGV[5]) end
local first_ticket = serve_queue(function(ticket)
  if role_of(ticket.owner) == 'u' and not holds_as(ticket.owner, 'r') then return true end  -- its reader is gone
  if not admit(ticket) then return false end
  notify(ticket, ticket.stamp, current_fence(ticket.fence_life))
  return true
end)
if released then return is_unfinished and {released, 'unfinished'} or released end

local held_role = holds_as(owner, 'r') and 'r' or holds_as(owner, 'w') and 'w'
if role_of(owner) == 'u' then
  if not held_role then return -1 end
  if caller and held_role == 'r' then
    if first_ticket and first_ticket.owner ~= owner and role_of(first_ticket.owner) == 'u' then return 0 end
    if not admit(caller) then return refuse(time_left(), 'first') end
  end
elseif held_role then
  add_holder({owner = with_role(owner, held_role), expiry = caller.expiry}, 1)
elseif first_ticket or is_unfinished or not admit(caller) then
  return refuse(time_left(first_ticket))
end
return current_fence(ARGV[5])
)lua";

protocol::kind kind_of(const permit_rules& rules) {
    if (rules.role != permit_role::weighted) return protocol::kind::shared_mutex;
    return rules.is_numbered ? protocol::kind::numbered_semaphore : protocol::kind::semaphore;
}

}  // namespace

// Never destroyed: static guards release after main() has returned.

const script& scripts::semaphore() {
    static const auto* const instance =
        new composed_script{permits_release,      queue_state,   before_find_first_waiter, find_first_waiter,
                            before_refuse_caller, refuse_caller, holder_functions,         semaphore_operations};
    return instance->get();
}

const script& scripts::shared_mutex() {
    static const auto* const instance =
        new composed_script{permits_release,      queue_state,   before_find_first_waiter, find_first_waiter,
                            before_refuse_caller, refuse_caller, holder_functions,         shared_mutex_operations};
    return instance->get();
}

permit_protocol::permit_protocol(key name, permit_rules rules)
    : protocol(kind_of(rules), std::move(name)), rules_(std::move(rules)) {}

// `is_offered`: the owner awaits its adoption.
std::string permit_protocol::owner_text(const token& owner, permit_role role, bool is_offered) const {
    std::string text{owner.text()};
    switch (role) {
    case permit_role::weighted:
        text.append("|").append(std::to_string(rules_.weight)).append(rules_.is_numbered ? "n" : "");
        break;
    case permit_role::reader: text.append("|r"); break;
    case permit_role::writer: text.append("|w"); break;
    case permit_role::upgrade: text.append("|u"); break;
    }
    return text.append("|").append(is_offered ? awaits_adoption : std::string_view{label_or_default(rules_.label)});
}

// A holder of a shared_mutex may have changed its role.
std::vector<std::string> permit_protocol::members_of(const token& owner, bool is_offered) const {
    if (!is_semaphore()) return {owner_text(owner, permit_role::reader), owner_text(owner, permit_role::writer)};
    std::vector members{owner_text(owner, rules_.role, is_offered)};
    for (std::int64_t permit = 2; permit <= rules_.weight; ++permit)
        members.push_back(std::string{owner.text()}.append("#").append(std::to_string(permit)));
    return members;
}

request permit_protocol::call_script(const auto&... arguments) const {
    const auto& which = is_semaphore() ? scripts::semaphore() : scripts::shared_mutex();
    return which.call_with("4", main_key(), key_for("permit-queue"), key_for("permit-tickets"), key_for("state"),
                           arguments...);
}

request permit_protocol::acquire(const token& owner, const std::optional<ticket>& waiting) const {
    const auto text = owner_text(owner, rules_.role);
    const auto state_life = rules_.ttl + rules_.fence_life;
    if (!waiting) return call_script("acquire", text, rules_.limit, rules_.ttl, state_life);
    return call_script("acquire", text, rules_.limit, rules_.ttl, state_life, waiting->stamp, waiting->channel);
}

acquire_result permit_protocol::read(std::span<const reply> replies) const {
    const auto& received = replies.front();
    if (received.type() == reply_view::kind::array) return read_refusal(received);
    if (received.type() != reply_view::kind::integer) return read_grant(received.text());
    const auto number = received.integer();
    if (is_semaphore() && number > 0)
        throw error(errc::limit_differs, fmt::format("its limit is {}, not {}", number, rules_.limit));
    if (rules_.is_numbered && number == 0) throw error(errc::try_again, "the server has lost the numbers of the grant");
    if (rules_.role == permit_role::upgrade && number == 0) return grant{};
    if (rules_.role == permit_role::upgrade && number == -1) throw lease_lost("the lease had ended on the server");
    throw error(errc::protocol, "a number that was not asked for");
}

// "OK", "<fence>", or "<fence> <number> <number>..."
grant permit_protocol::read_grant(std::string_view text) const {
    if (is_semaphore() && !rules_.is_numbered) {
        if (text != "OK") throw error(errc::protocol, "neither OK nor a refusal");
        return {};
    }
    grant result{.fence = parse_integer<std::uint64_t>(take_item(text, " ")).value_or(0)};
    while (!text.empty())
        result.permits.push_back(parse_integer<std::int64_t>(take_item(text, " ")).value_or(-1));
    const bool are_numbers_right = std::cmp_equal(result.permits.size(), rules_.is_numbered ? rules_.weight : 0) &&
                                   std::ranges::all_of(result.permits, [](std::int64_t number) { return number >= 0; });
    if (result.fence == 0 || !are_numbers_right) throw error(errc::protocol, "not the grant that was asked for");
    return result;
}

std::optional<grant> permit_protocol::read_notice(std::string_view fence) const {
    if (rules_.is_numbered) return std::nullopt;  // only the reply to an acquire has the numbers
    if (is_semaphore()) return grant{};
    const auto number = parse_integer<std::uint64_t>(fence).value_or(0);
    return number == 0 ? std::nullopt : std::optional{grant{.fence = number}};
}

request permit_protocol::release(const token& owner) const {
    const auto text = owner_text(owner, rules_.role);
    if (rules_.role != permit_role::upgrade) return call_script("release", text, rules_.limit, members_of(owner));
    return call_script("downgrade", text, rules_.limit, rules_.ttl, rules_.ttl + rules_.fence_life);
}

std::optional<std::uint64_t> read_downgrade(const reply_view& received) {
    if (received.type() == reply_view::kind::integer && received.integer() == -1) return std::nullopt;
    const auto fence = parse_integer<std::uint64_t>(received.text());
    if (fence.value_or(0) == 0) throw error(errc::protocol, "a fence that is no number");
    return fence;
}

request permit_protocol::extend(const token& owner, milliseconds ttl) const {
    return scripts::extend_permits.call({main_key()}, ttl, members_of(owner));
}

// The state outlives a lease by fence_life.
std::optional<milliseconds> permit_protocol::helper_renewal_interval() const noexcept { return rules_.fence_life / 2; }

request permit_protocol::renew_helper_keys(const token& owner, std::span<const std::int64_t> permits,
                                           milliseconds ttl) const {
    std::string numbers;
    for (const auto number : permits)
        numbers.append(" ").append(std::to_string(number));
    return scripts::renew_state.call_with("2", main_key(), key_for("state"), ttl + rules_.fence_life, rules_.limit,
                                          owner, numbers);
}

protocol::permit_demand permit_protocol::demand() const noexcept {
    return is_semaphore() ? permit_demand{rules_.weight, rules_.limit} : permit_demand{};
}

request permit_protocol::transfer(transfer_kind purpose, const token& owner, const token& successor,
                                  milliseconds ttl) const {
    const bool is_adoption = purpose == transfer_kind::adoption;
    const std::string_view wanted_reply = !is_adoption ? "result" : rules_.is_numbered ? "numbers" : "grant";
    return scripts::transfer_permits.call_with("2", main_key(), key_for("state"), ttl, ttl + rules_.fence_life,
                                               wanted_reply, members_of(owner, is_adoption),
                                               members_of(successor, purpose == transfer_kind::hand_off));
}

request permit_protocol::set_limit(std::int64_t limit) const { return call_script("set_limit", "", limit); }

}  // namespace tranca::inline v1::detail
