#include <tranca/inspect.hpp>

#include <set>

#include <tranca/detail/ladder_scripts.hpp>
#include <tranca/detail/lock.hpp>
#include <tranca/detail/mutex_protocol.hpp>
#include <tranca/detail/semaphore_protocol.hpp>
#include <tranca/detail/shared_protocol.hpp>

namespace tranca {

namespace {

using namespace detail;

constexpr std::size_t keys_per_request = 1'000;
constexpr std::size_t replies_of_a_set = 3;

std::int64_t number_in(std::string_view digits) {
    std::int64_t value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
}

// "<token>-<label>" or "<token>+<label>"; anything else is a lock of another program.
void read_string(const reply_view& value, const reply_view& left, lock_state& into) {
    constexpr std::int64_t no_such_key = -2;
    if (value.is_nil() || left.integer() == no_such_key) return;
    const auto text = value.text();
    lock_holder holder{.token = std::string{text}};
    if (left.integer() >= 0) holder.remaining = milliseconds{left.integer()};
    if (text.size() > token::size && (text[token::size] == '-' || text[token::size] == '+')) {
        into.waiters = text[token::size] == '+';
        holder.label = text.substr(token::size + 1);
        holder.token.resize(token::size);
        holder.since = token::of_text(holder.token).made_at();
    }
    into.holders.push_back(std::move(holder));
}

// "<token>|r|<label>" and "<token>|w|<label>" of a shared_mutex, "<token>|<number>|<label>" of a semaphore, by the end of the lease. The
// permits of one holder stand together, since their leases end together.
void read_set(const reply_view& members, std::int64_t now, lock_state& into) {
    for (std::size_t i = 0; i + 1 < members.size(); i += 2) {
        const auto member = members[i].text();
        const auto left = number_in(members[i + 1].text()) - now;
        const auto second = member.find('|', token::size + 1);
        if (left < 0 || member.size() <= token::size || member[token::size] != '|' || second == member.npos) continue;
        const auto owner = member.substr(0, token::size);
        const auto role = member.substr(token::size + 1, second - token::size - 1);
        const bool is_side = role == "r" || role == "w";
        into.kind = is_side ? lock_state::kinds::shared_mutex : lock_state::kinds::semaphore;
        if (!into.held() || into.holders.back().token != owner)
            into.holders.push_back({.label = std::string{member.substr(second + 1)},
                                    .remaining = milliseconds{left},
                                    .since = token::of_text(owner).made_at(),
                                    .mode = role == "r" ? lock_mode::shared : lock_mode::exclusive,
                                    .permits = is_side ? 1 : 0,
                                    .token = std::string{owner}});
        if (is_side) continue;
        ++into.holders.back().permits;
        if (!role.starts_with('-')) into.holders.back().numbers.push_back(number_in(role));
    }
}

// "none" counts, too: a semaphore without holders has no sorted set, but may have a limit.
bool may_be_set(const reply& type) { return type.text() == "zset" || type.text() == "none"; }

request state_queries(const std::vector<std::string>& names, const std::vector<reply>& types) {
    request all{"TIME"};
    for (std::size_t i = 0; i < names.size(); ++i) {
        const auto& name = names[i];
        const auto key_for = [&](std::string_view role) { return helper_key(name, role); };
        if (types[i].text() == "string") all.add("GET", name).add("PTTL", name);
        if (!may_be_set(types[i])) continue;
        all.add("ZRANGE", name, 0, -1, "WITHSCORES").add("GET", key_for("state"));
        all.add("EXISTS", key_for("waiting"), key_for("queue"), key_for("writers"), key_for("readers"));
    }
    return all;
}

// The state of a key that holds no lock has only its name.
std::vector<lock_state> read_states(connection& redis, const std::vector<std::string>& names) {
    redis.mode.allows_long_replies = true;
    request type_queries;
    for (const auto& name : names)
        type_queries.add("TYPE", name);
    const auto types = redis.pipeline(type_queries);
    const auto replies = redis.pipeline(state_queries(names, types));
    const auto now = 1'000 * number_in(replies[0][0].text()) + number_in(replies[0][1].text()) / 1'000;
    std::vector<lock_state> all;
    auto next = replies.begin() + 1;
    for (std::size_t i = 0; i < names.size(); ++i) {
        auto& state = all.emplace_back(lock_state{.name = names[i]});
        const auto count = types[i].text() == "string" ? 2 : may_be_set(types[i]) ? replies_of_a_set : 0;
        const std::span some{next, count};
        next += static_cast<std::ptrdiff_t>(count);
        if (std::ranges::any_of(some, &reply::is_error)) continue;  // its type has changed, or its slot migrates
        if (count == 2) read_string(some[0], some[1], state);
        if (count != replies_of_a_set) continue;
        read_set(some[0], now, state);
        if (!some[1].is_nil()) state.limit = number_in(some[1].text());
        state.waiters = some[2].integer() > 0;
    }
    return all;
}

// These helper keys hold strings, and would look like the locks of another program. See helper_key().
bool is_helper_string(std::string_view name) {
    if (!name.starts_with('{')) return false;
    auto rest = name;
    const auto tag = take_item(rest, "}").substr(1);
    const auto main_key = rest.find(':', 1) == rest.npos ? tag : rest.substr(rest.find(':', 1) + 1);
    const auto has_role = [&](const char* role) { return helper_key(main_key, role) == name; };
    return std::ranges::any_of(std::array{"state", "waiting", "numbers", "fence", "readers"}, has_role);
}

void add_locks(connection& redis, std::string_view pattern, std::vector<lock_state>& all) {
    std::set<std::string> names;  // SCAN may return a key twice
    redis.mode.allows_long_replies = true;
    std::string cursor = "0";
    do {
        const auto received = redis.command(request{"SCAN", cursor, "MATCH", pattern, "COUNT", keys_per_request});
        cursor = received[0].text();
        for (std::size_t i = 0; i < received[1].size(); ++i)
            if (!is_helper_string(received[1][i].text())) names.emplace(received[1][i].text());
    } while (cursor != "0");
    std::vector<std::string> some;
    for (auto each = names.begin(); each != names.end();) {
        some.push_back(*each++);
        if (some.size() < keys_per_request && each != names.end()) continue;
        for (auto& state : read_states(redis, std::exchange(some, {})))
            if (state.held()) all.push_back(std::move(state));
    }
}

bool release_on_server(connection_pool& pool, const lock_state& lock, const lock_holder& holder) {
    const auto succeeds = [&](const request& command) { return result_of(run_command(pool, command)) == 1; };
    const auto exists = [&](std::string_view role) { return succeeds(request{"EXISTS", helper_key(lock.name, role)}); };
    const auto release = [&](const protocol& how) { return succeeds(how.release(token::of_text(holder.token), {})); };
    const tranca::key name{lock.name};
    if (holder.token.size() != token::size)  // another program's lock
        return succeeds(scripts::release_lock.call({lock.name}, holder.token));
    if (lock.kind == lock_state::kinds::mutex)
        return release(mutex_protocol{name, milliseconds{0}, holder.label, fencing::off});
    if (lock.kind == lock_state::kinds::shared_mutex)
        return release(shared_protocol{name, milliseconds{0}, holder.label, shared_protocol::roles::writer});
    // The helper keys show whether the semaphore is numbered or fair.
    permit_rules rules{.limit = lock.limit.value_or(1),
                       .count = holder.permits,
                       .ttl = milliseconds{0},
                       .label = holder.label,
                       .is_numbered = exists("numbers")};
    if (exists("seen")) rules.waiter_lease = milliseconds{0};
    rules.is_numbered = rules.is_numbered || rules.waiter_lease;
    return release(permit_protocol{name, std::move(rules)});
}

}  // namespace

lock_state detail::read_state(connection_pool& pool, std::string_view key) {
    return pool.with_connection(resend::safe, key, [&](connection& redis) {
        auto state = read_states(redis, {std::string{key}}).front();
        if (state.held()) return state;
        const auto type = redis.command(request{"TYPE", key});
        if (type.text() != "none" && type.text() != "string" && type.text() != "zset")
            throw error(errc::wrong_type, "\"" + printable(key) + "\" holds no lock");
        return state;
    });
}

bool detail::release_holder(connection_pool& pool, const lock_state& lock, const lock_holder& holder) {
    const bool was_held = release_on_server(pool, lock, holder);
    for (const auto& held : pool.queues().holders(lock.name)) {
        const bool is_quorum = held->context().servers.size() > 1;  // its other servers still have the lock
        if (!is_quorum && held->owner().text() == holder.token) held->report_lost("an operator has released it");
    }
    return was_held;
}

lock_state inspect(const client& redis, std::string_view key) { return read_state(*redis.pool(), key); }

bool force_release(const client& redis, const lock_state& lock, const lock_holder& holder) {
    return release_holder(*redis.pool(), lock, holder);
}

std::vector<lock_state> find_locks(const client& redis, std::string_view pattern) {
    auto& pool = *redis.pool();
    std::vector<lock_state> all;
    if (!pool.is_cluster()) {
        pool.with_connection(resend::safe, {}, [&](connection& one) {
            all.clear();
            add_locks(one, pattern, all);
        });
        return all;
    }
    for (const auto& node : pool.masters())
        add_locks(*pool.borrow_from(node), pattern, all);
    std::ranges::sort(all, {}, &lock_state::name);
    const auto is_same = [](const lock_state& one, const lock_state& other) { return one.name == other.name; };
    all.erase(std::unique(all.begin(), all.end(), is_same), all.end());
    return all;
}

}  // namespace tranca
