#include <tranca/inspect.hpp>

#include <tranca/detail/protocol/ladder_scripts.hpp>
#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/protocol/semaphore_protocol.hpp>
#include <tranca/detail/protocol/shared_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;

constexpr std::size_t keys_per_request = 1'000;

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

// Members are "<token>|r|<label>" and "<token>|w|<label>" for a shared_mutex, "<token>|<number>|<label>" for a semaphore.
// They are sorted by expiry time, so the permits of one holder are adjacent.
void read_set(std::span<const reply> replies, std::int64_t now, lock_state& into) {
    // The helper keys may be unreadable, as while their hash slot migrates.
    if (replies[1].what() == reply_view::kind::text) into.limit = number_in(replies[1].text());
    into.waiters = !replies[2].is_error() && replies[2].integer() > 0;
    const auto& members = replies[0];
    for (std::size_t i = 0; i + 1 < members.size(); i += 2) {
        const auto member = members[i].text();
        const auto left = number_in(members[i + 1].text()) - now;
        const auto second = member.find('|', token::size + 1);
        if (left < 0 || member.size() <= token::size || member[token::size] != '|' || second == member.npos) continue;
        const auto owner = member.substr(0, token::size);
        const auto role = member.substr(token::size + 1, second - token::size - 1);
        const bool is_shared_mutex = role == "r" || role == "w";
        into.kind = is_shared_mutex ? lock_state::kinds::shared_mutex : lock_state::kinds::semaphore;
        if (!into.held() || into.holders.back().token != owner)
            into.holders.push_back({.label = std::string{member.substr(second + 1)},
                                    .remaining = milliseconds{left},
                                    .since = token::of_text(owner).made_at(),
                                    .mode = role == "r" ? lock_mode::shared : lock_mode::exclusive,
                                    .permits = is_shared_mutex ? 1 : 0,
                                    .token = std::string{owner}});
        if (is_shared_mutex) continue;
        ++into.holders.back().permits;
        if (!role.starts_with('-')) into.holders.back().numbers.push_back(number_in(role));
    }
}

// The commands that read a lock, by the type of its key. A semaphore without holders has no key, but may have a limit.
request queries_for(std::string_view name, std::string_view type) {
    if (type == "string") return request{"GET", name}.add("PTTL", name);
    if (type != "zset" && type != "none") return {};
    const auto key_for = [&](std::string_view role) { return helper_key(name, role); };
    auto all = request{"ZRANGE", name, 0, -1, "WITHSCORES"}.add("GET", key_for("state"));
    return all.add("EXISTS", key_for("waiting"), key_for("queue"), key_for("writers"), key_for("readers"));
}

// Leaves out keys of other types. A scan also skips keys that have migrated. Other error replies are thrown.
std::vector<lock_state> read_states(connection& redis, std::span<const std::string> names, bool is_scan) {
    redis.mode.allows_long_replies = true;
    request type_queries, queries{"TIME"};
    for (const auto& name : names)
        type_queries.add("TYPE", name);
    const auto types = redis.pipeline(type_queries);
    for (std::size_t i = 0; i < names.size(); ++i)
        if (!is_scan || !is_redirect(reason_in(types[i]))) throw_if_error(types[i], type_queries, redis.where(), i);
    std::vector<std::size_t> starts{queries.size()};  // of the replies for each name
    for (std::size_t i = 0; i < names.size(); ++i)
        starts.push_back(queries.add_request(queries_for(names[i], types[i].text())).size());
    const auto replies = redis.pipeline(queries);
    throw_if_error(replies.front(), queries, redis.where());
    const auto now = 1'000 * number_in(replies[0][0].text()) + number_in(replies[0][1].text()) / 1'000;
    std::vector<lock_state> all;
    for (std::size_t i = 0; i < names.size(); ++i) {
        const auto own = std::span{replies}.subspan(starts[i], starts[i + 1] - starts[i]);
        if (own.empty()) continue;
        auto& state = all.emplace_back(lock_state{.name = names[i]});
        const auto failure = reason_in(own.front());
        if (is_foreign_key(failure)) continue;  // its type has changed, so it was free a moment ago
        if (is_scan && remedy_for(failure) == remedy::redirect) continue;
        throw_if_error(own.front(), queries, redis.where(), starts[i]);
        if (types[i].text() == "string") read_string(own[0], own[1], state);
        else read_set(own, now, state);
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

// A map, since SCAN may return a key twice.
void add_locks(connection& redis, std::string_view pattern, std::map<std::string, lock_state>& all) {
    redis.mode.allows_long_replies = true;
    std::string cursor = "0";
    do {
        const auto received = redis.command(request{"SCAN", cursor, "MATCH", pattern, "COUNT", keys_per_request});
        cursor = received[0].text();
        std::vector<std::string> names;
        for (std::size_t i = 0; i < received[1].size(); ++i)
            if (!is_helper_string(received[1][i].text())) names.emplace_back(received[1][i].text());
        if (names.empty()) continue;
        for (const auto& state : read_states(redis, names, true))
            if (state.held()) all[state.name] = state;
    } while (cursor != "0");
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
    const std::array names{std::string{key}};
    const auto read = [&](connection& redis) { return read_states(redis, names, false); };
    const auto found = pool.with_connection(resend::safe, key, read);
    if (found.empty()) throw error(errc::wrong_type, "\"" + printable(key) + "\" holds no lock");
    return found.front();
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
    std::map<std::string, lock_state> by_name;
    const auto scan = [&](connection& server) { add_locks(server, pattern, by_name); };
    if (!pool.is_cluster()) pool.with_connection(resend::safe, {}, scan);
    else std::ranges::for_each(pool.masters(), [&](const auto& node) { scan(*pool.borrow_from(node)); });
    std::vector<lock_state> all;
    for (auto& [name, state] : by_name)
        all.push_back(std::move(state));
    return all;
}

}  // namespace tranca
