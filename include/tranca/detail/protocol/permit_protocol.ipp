#include <tranca/detail/protocol/permit_protocol.hpp>

#include <utility>

#include <tranca/detail/protocol/queue_script.hpp>

namespace tranca::detail {

namespace {

// KEYS holders, queue, tickets, state, and for numbered permits: numbers, numbers-in-use
// ARGV operation, owner, the declared limit ('0' for a shared_mutex), and then for each operation:
//   'release'    all members that the owner may have. Reply: 1 released, 0 it held nothing
//   'set_limit'  nothing. Reply: 1
//   'downgrade'  ttl, life of the state. Reply: the reader's fence as text, or -1: it holds nothing
//   'acquire'    ttl, life of the state, and for a waiter its stamp and channel
//                Reply: 'OK', or the fence and the numbers as one text. If it is busy: see refuse().
//                The recorded limit if that differs. For an upgrade: -1 it holds nothing, 0 another upgrade waits.
constexpr std::string_view permits_head = R"lua(
local holders, queue, tickets, state, numbers, numbers_in_use = unpack(KEYS)
local operation, owner, limit = ARGV[1], ARGV[2], ARGV[3]
local released = operation == 'release' and math.min(redis.call('ZREM', holders, unpack(ARGV, 4)), 1)
if released and numbers then
  local its_numbers = redis.call('EXISTS', numbers_in_use) == 1 and redis.call('HGET', numbers, owner)
  for number in string.gmatch(its_numbers or '', '%d+') do redis.call('SETBIT', numbers_in_use, number, '0') end
  redis.call('HDEL', numbers, owner)
end
if (released == 0 or operation == 'downgrade') and redis.call('HDEL', tickets, owner) == 1 then
  redis.call('LREM', queue, '1', owner)
end
local waiter = redis.call('LINDEX', queue, '0')
if released and not waiter then return released end

local ttl, fence_life, stamp, channel = ARGV[4], ARGV[5], ARGV[6], ARGV[7]
if operation == 'set_limit' then redis.call('HSET', state, 'limit', limit .. '*') end
local recorded = limit ~= '0' and redis.call('HGET', state, 'limit')
local is_overridden = recorded and string.sub(recorded, -1) == '*'
if recorded and recorded ~= limit then
  if operation == 'acquire' and not is_overridden then return tonumber(recorded) end
  limit = string.match(recorded, '%d+')
elseif not recorded and limit ~= '0' and operation == 'acquire' then
  redis.call('HSET', state, 'limit', limit)
  redis.call('PEXPIRE', state, fence_life)
end
if is_overridden then redis.call('PEXPIRE', state, '86400000') end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local role = string.match(owner, '^|(%w+)|', 33)
local used = redis.call('ZCARD', holders)

-- Nobody waits, and the caller wants one plain permit or one side of a shared_mutex.
local is_simple = operation == 'acquire' and not waiter and not numbers and (role == '1' or role == 'r' or role == 'w')
if is_simple and role == '1' and used < tonumber(limit) then
  redis.call('ZADD', holders, now + ttl, owner)
  if used == 0 or redis.call('PTTL', holders) < tonumber(ttl) then redis.call('PEXPIRE', holders, ttl) end
  if redis.call('PTTL', state) < tonumber(fence_life) then redis.call('PEXPIRE', state, fence_life) end
  return 'OK'
end

local first = used > 0 and redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES')
local first_lease_left = first and first[2] - now
if first and first_lease_left < 0 then
  used = used - redis.call('ZREMRANGEBYSCORE', holders, '-inf', string.format('(%.0f', now))
  is_simple = false
end
local is_blocked = first and (role ~= 'r' or string.sub(first[1], 33, 35) ~= '|r|')
if is_simple and is_blocked and not stamp and not is_overridden and not redis.call('ZSCORE', holders, owner) then
  return {math.max(first_lease_left, 1)}
end

local function keep_for_at_least(key, life)
  if redis.call('PTTL', key) < tonumber(life) then redis.call('PEXPIRE', key, life) end
end

local function fence_for(its_role, life)
  local last = tonumber(redis.call('HGET', state, 'fence'))
  local text
  if its_role ~= 'r' or not last then
    last = math.max((last or 0) + 2, (now - 1325376000000) * 4096)  -- by the time since 2012, as for a mutex
    text = string.format('%.0f', last)
    redis.call('HSET', state, 'fence', text)
  end
  keep_for_at_least(state, life)
  return its_role == 'r' and string.format('%.0f', last + 1) or text
end

if is_simple and role ~= '1' and not is_blocked then
  redis.call('ZADD', holders, now + ttl, owner)
  if first then keep_for_at_least(holders, ttl) else redis.call('PEXPIRE', holders, ttl) end
  return fence_for(role, fence_life)
end
)lua";

constexpr std::string_view permits_tail = R"lua(
local function role_of(member) return string.match(member, '^|(%w+)|', 33) end
local function with_role(member, new_role) return string.sub(member, 1, 33) .. new_role .. string.sub(member, 35) end
local function first_holder() return redis.call('ZRANGE', holders, '0', '0', 'WITHSCORES') end

-- Turns a reader into the writer, or back. The lease stays as it is. False: `member` holds nothing.
local function change_role(member, new_role)
  local expiry = redis.call('ZSCORE', holders, member)
  if not expiry then return false end
  redis.call('ZADD', holders, expiry, with_role(member, new_role))
  redis.call('ZREM', holders, member)
  return true
end

local function fits(its_role)
  if its_role == 'r' then return used == 0 or role_of(first_holder()[1]) == 'r' end
  if its_role == 'w' then return used == 0 end
  if its_role == 'u' then return used == 1 end
  return used + its_role <= tonumber(limit)
end

-- Such a ticket must not block the queue.
local function can_never_fit(member)
  if role_of(member) == 'u' then return not redis.call('ZSCORE', holders, with_role(member, 'r')) end
  return (tonumber(role_of(member)) or 0) > tonumber(limit)
end

-- Makes `member` a holder, or sets the expiry of its lease.
local function admit(member, expiry)
  if role_of(member) == 'u' then return change_role(with_role(member, 'r'), 'w') end
  used = used + redis.call('ZADD', holders, expiry, member)
  for i = 2, tonumber(role_of(member)) or 1 do
    used = used + redis.call('ZADD', holders, expiry, string.sub(member, 1, 32) .. '#' .. i)
  end
  keep_for_at_least(holders, string.format('%.0f', expiry - now))
end

-- Admits waiters from the front while they fit. Returns the ticket of the first one that must wait.
local function serve_queue()
  for ticket in first_live_ticket do
    if not can_never_fit(waiter) then
      local its_role = role_of(waiter)
      if not fits(its_role) then return ticket end
      admit(waiter, ticket.expiry)
      if ticket.channel ~= '' then notify(ticket, limit == '0' and fence_for(its_role, ticket.fence_life) or '') end
    end
    remove_first_waiter()
  end
end

-- Owners that did not release keep their numbers until they are needed.
local function free_numbers_of_expired_owners()
  redis.call('DEL', numbers_in_use)
  local fields = redis.call('HGETALL', numbers)
  for i = 1, #fields, 2 do
    if redis.call('ZSCORE', holders, fields[i]) then
      for number in string.gmatch(fields[i + 1], '%d+') do redis.call('SETBIT', numbers_in_use, number, '1') end
    else
      redis.call('HDEL', numbers, fields[i])
    end
  end
end

local function assign_numbers()
  local in_use = redis.call('BITCOUNT', numbers_in_use)
  if in_use == 0 or in_use + role > used then free_numbers_of_expired_owners() end
  local text = ''
  for _ = 1, tonumber(role) do
    local number = redis.call('BITPOS', numbers_in_use, '0')
    redis.call('SETBIT', numbers_in_use, number, '1')
    text = text .. ' ' .. number
  end
  redis.call('HSET', numbers, owner, text)
  return text
end

-- The member by which the caller holds the lock, or nil.
local function held_member()
  for _, member in ipairs(limit == '0' and {with_role(owner, 'r'), with_role(owner, 'w')} or {owner}) do
    if redis.call('ZSCORE', holders, member) then return member end
  end
end

-- Until the first lease or the first ticket ends.
local function time_left(first_ticket)
  local expiry = math.min(first_holder()[2] or now + 1000, first_ticket and first_ticket.expiry or math.huge)
  return math.max(expiry - now, 1)
end

if operation == 'downgrade' then change_role(with_role(owner, 'w'), 'r') end
local first_ticket = serve_queue()
if released or operation == 'set_limit' then return released or 1 end

local member = used > 0 and held_member()
if role == 'u' then
  if not member then return -1 end
  if operation == 'downgrade' then return fence_for('r', fence_life) end
  if role_of(member) == 'r' then
    if first_ticket and waiter ~= owner and role_of(waiter) == 'u' then return 0 end
    if not fits('u') then return refuse(time_left(), 'LPUSH', true) end
    admit(owner)
  end
  return fence_for('w', fence_life)
end
local is_refused = not member and (first_ticket or not fits(role))
member = member or owner
if not is_refused then admit(member, now + ttl) end  -- a server without memory refuses only a script's first write
keep_for_at_least(state, fence_life)
if is_refused and can_never_fit(owner) then return stamp and {1000, 1, -1} or {1000} end
if is_refused then return refuse(time_left(first_ticket), 'RPUSH', true) end
if limit == '0' then return fence_for(role_of(member), fence_life) end
if not numbers then return 'OK' end
local its_numbers = redis.call('HGET', numbers, owner) or assign_numbers()
keep_for_at_least(numbers, fence_life)
keep_for_at_least(numbers_in_use, fence_life)
return fence_for(role, fence_life) .. its_numbers
)lua";

lease_commands::kind kind_of(const permit_rules& rules) {
    if (rules.role != permit_role::weighted) return lease_commands::kind::shared_mutex;
    return rules.is_numbered ? lease_commands::kind::numbered_semaphore : lease_commands::kind::semaphore;
}

}  // namespace

// Never destroyed: static guards release after main() has returned.
const script& scripts::permits() {
    static const auto* const instance = new script_with_queue{permits_head, permits_tail};
    return instance->get();
}

permit_protocol::permit_protocol(key name, permit_rules rules)
    : protocol(kind_of(rules), std::move(name)), rules_(std::move(rules)) {}

std::string permit_protocol::owner_text(const token& owner, permit_role role) const {
    std::string text{owner.text()};
    switch (role) {
    case permit_role::weighted: text.append("|").append(std::to_string(rules_.weight)); break;
    case permit_role::reader: text.append("|r"); break;
    case permit_role::writer: text.append("|w"); break;
    case permit_role::upgrade: text.append("|u"); break;
    }
    return text.append("|").append(label_or_default(rules_.label));
}

// A holder of a shared_mutex may have changed its role.
std::vector<std::string> permit_protocol::members_of(const token& owner) const {
    if (!is_semaphore()) return {owner_text(owner, permit_role::reader), owner_text(owner, permit_role::writer)};
    std::vector members{owner_text(owner, rules_.role)};
    for (std::int64_t permit = 2; permit <= rules_.weight; ++permit)
        members.push_back(std::string{owner.text()}.append("#").append(std::to_string(permit)));
    return members;
}

// Empty without numbers: script::call() leaves such a key out.
std::string permit_protocol::numbers_key(std::string_view role) const {
    return rules_.is_numbered ? key_for(role) : std::string{};
}

request permit_protocol::call_script(const auto&... arguments) const {
    return scripts::permits().call({main_key(), key_for("permit-queue"), key_for("permit-tickets"), key_for("state"),
                                    numbers_key("numbers"), numbers_key("numbers-in-use")},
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
    if (received.what() == reply_view::kind::array) return read_refusal(received);
    if (received.what() != reply_view::kind::integer) return read_grant(received.text());
    const auto number = received.integer();
    if (is_semaphore() && number > 0)
        throw error(errc::limit_differs, fmt::format("its limit is {}, not {}", number, rules_.limit));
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
    if (received.what() == reply_view::kind::integer && received.integer() == -1) return std::nullopt;
    const auto fence = parse_integer<std::uint64_t>(received.text());
    if (fence.value_or(0) == 0) throw error(errc::protocol, "a fence that is no number");
    return fence;
}

request permit_protocol::set_expiry(const token& new_owner, milliseconds ttl,
                                    const std::vector<std::string>& members) const {
    return scripts::extend_permits.call(
        {main_key(), key_for("state"), numbers_key("numbers"), numbers_key("numbers-in-use")}, ttl,
        ttl + rules_.fence_life, new_owner, members);
}

request permit_protocol::extend(const token& owner, milliseconds ttl) const {
    return set_expiry(owner, ttl, members_of(owner));
}

// The retired members are listed, too, so that the request may be repeated.
request permit_protocol::expire(const token& owner, milliseconds ttl) const {
    auto members = members_of(owner);
    std::ranges::move(members_of(owner.retired()), std::back_inserter(members));
    return set_expiry(owner.retired(), ttl, members);
}

request permit_protocol::set_limit(std::int64_t limit) const { return call_script("set_limit", "", limit); }

}  // namespace tranca::detail
