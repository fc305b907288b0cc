#include <tranca/managed/detail/runtime/inspect.hpp>

#include <tranca/detail/protocol/check_and_delete.hpp>
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;
using shared_client = std::shared_ptr<client_state>;

constexpr std::size_t keys_per_request = 1'000;

std::int64_t parse_number(std::string_view digits) {
    std::int64_t value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
}

bool is_hex_token(std::string_view text) {
    return text.size() == token::size && text.find_first_not_of("0123456789abcdef") == text.npos;
}

// Returns the label in "<32 hex digits>@<host>:<pid>", an owner token of the core, or else an empty string.
std::string core_label(std::string_view owner) {
    if (!is_hex_token(take_item(owner, "@"))) return {};
    const auto colon = owner.find(':');
    return colon != owner.npos && parse_integer<unsigned>(owner.substr(colon + 1)) ? std::string{owner} : "";
}

// The other keys of a book semaphore cannot confirm this, because they do not exist while it is idle.
bool is_book_counter(std::string_view name, std::string_view value, std::int64_t time_left) {
    return name.ends_with(":counter") && time_left < 0 && parse_integer<std::int64_t>(value).has_value();
}

// Parses "<owner token>-<label>". Any other value is an owner token of the core or of another library.
lock_holder parse_string_holder(std::string_view value, std::int64_t time_left) {
    lock_holder holder{.label = core_label(value), .token = std::string{value}, .entry = std::string{value}};
    if (time_left >= 0) holder.remaining = milliseconds{time_left};
    if (value.size() <= token::size + 1 || value[token::size] != '-') return holder;
    if (!is_hex_token(value.substr(0, token::size))) return holder;
    holder.label = label_in(value.substr(token::size + 1));
    holder.token.resize(token::size);
    holder.since = token::from_string(holder.token).created_at();
    return holder;
}

// The permit numbers follow the label, after a line feed.
std::vector<std::int64_t> parse_permit_numbers(std::string_view label) {
    static_cast<void>(take_item(label, "\n"));
    std::vector<std::int64_t> numbers;
    for (auto text = take_item(label, "\n"); !text.empty();)
        if (const auto number = parse_integer<std::int64_t>(take_item(text, " "))) numbers.push_back(*number);
    return numbers;
}

// Only the member for the first permit of a holder has the form "<token>|<role>|<label>".
void read_permits(const reply_view& received, lock_state& state) {
    const auto members = received[2];
    if (!received[4].is_nil()) state.limit = parse_number(received[4].text());
    for (std::size_t i = 0; i + 1 < members.size(); i += 2) {
        auto label = members[i].text();
        const auto owner = take_item(label, "|");
        const auto role = take_item(label, "|");
        const auto time_left = parse_number(members[i + 1].text()) - received[3].integer();
        if (time_left < 0 || owner.size() != token::size || role.empty()) continue;
        const bool is_shared_mutex = role == "r" || role == "w";
        state.type = is_shared_mutex ? lock_state::kind::shared_mutex : lock_state::kind::semaphore;
        state.holders.push_back(
            {.label = std::string{label_in(label)},
             .remaining = milliseconds{time_left},
             .since = token::from_string(owner).created_at(),
             .mode = role == "r" ? lock_mode::shared : lock_mode::exclusive,
             .permits = is_shared_mutex ? 1 : parse_number(role),
             .numbers = role.ends_with('n') ? parse_permit_numbers(label) : std::vector<std::int64_t>{},
             .token = std::string{owner},
             .entry = std::string{members[i].text()}});
    }
}

// An atomic_semaphore appends "/<limit>" to its owner tokens and scores them by their expiry. A book semaphore scores
// them by the second of their last refresh, or by its counter in the ":owner" key.
void read_core_permits(const reply_view& received, lock_state& state) {
    const auto members = received[2];
    for (std::size_t i = 0; i + 1 < members.size(); i += 2) {
        const std::string entry{members[i].text()};
        std::string_view limit = entry;
        const std::string owner{take_item(limit, "/")};
        const auto score = parse_number(members[i + 1].text());
        lock_holder holder{.label = core_label(owner), .token = entry, .entry = entry};
        // The book's own code writes UUIDs, which count only beside an owner token of ours.
        if (holder.label.empty() && state.type != lock_state::kind::book_semaphore) continue;
        if (limit.empty()) {
            state.type = lock_state::kind::book_semaphore;
            if (!state.name.ends_with(":owner") && std::in_range<std::uint32_t>(score))
                holder.refreshed = std::chrono::sys_seconds{std::chrono::seconds{score}};
        } else {
            if (score <= received[3].integer()) continue;
            state.type = lock_state::kind::atomic_semaphore;
            state.limit = parse_integer<std::int64_t>(limit);
            holder.remaining = milliseconds{score - received[3].integer()};
        }
        state.holders.push_back(std::move(holder));
    }
}

// Parses the reply of the inspect script. Returns nullopt if the key is in none of our formats.
std::optional<lock_state> parse_lock_state(std::string_view name, const reply_view& received) {
    if (received.size() == 1) return std::nullopt;
    lock_state state{.name = std::string{name}, .waiters = received[1].integer()};
    if (received[0].text() != "string") {
        read_permits(received, state);
        read_core_permits(received, state);
    } else if (is_book_counter(name, received[2].text(), received[3].integer())) {
        state.type = lock_state::kind::book_semaphore;
    } else if (received[2].text() != reserved_for_the_queue) {
        state.holders.push_back(parse_string_holder(received[2].text(), received[3].integer()));
    }
    for (auto& holder : state.holders)
        holder.key = name;
    return state;
}

// A name with braces that form no hash tag has no helper keys. Only the core and other programs use such names.
request query_for(std::string_view name) {
    const bool has_helper_keys = hash_slot(helper_key(name, "queue")) == hash_slot(name);
    if (!has_helper_keys) return scripts::inspect.call({name});
    return scripts::inspect.call(
        {name, helper_key(name, "queue"), helper_key(name, "permit-queue"), helper_key(name, "state")});
}

// Reads all keys concurrently. Each request is routed by its hash slot rather than to the scanned node, so that a key
// that has just migrated is still found.
void add_locks(const shared_client& client, std::span<const std::string_view> names,
               std::map<std::string, lock_state>& locks) {
    const auto begun = clock::now();
    blocking_context this_thread;
    std::vector<std::shared_ptr<call>> calls;
    for (const auto name : names) {
        const call_options options{.slot = client->slot_of(name),
                                   .is_idempotent = true,
                                   .retry_until = deadline_after(client->where().command_timeout),
                                   .allows_long_replies = true};
        calls.push_back(std::make_shared<call>(query_for(name), options));
        calls.back()->add_waker(this_thread.get_waker());
        client->transport().send(calls.back());
    }
    for (std::size_t i = 0; i < names.size(); ++i) {
        wait_limit limit{client->where().command_timeout};
        if (!await_call(this_thread, {&client, 1}, *calls[i], limit).get()) throw give_up(*client, *calls[i], begun);
        if (const auto failure = calls[i]->failure()) throw *failure;
        auto state = parse_lock_state(names[i], calls[i]->replies().front());
        if (!state || !state->held()) continue;
        const bool repeats_main_key = state->type == lock_state::kind::book_semaphore && names[i].ends_with(":owner");
        if (!repeats_main_key) locks[std::string{names[i]}] = std::move(*state);
    }
}

// Uses a dedicated connection, because a proxy that does not support SCAN may close it.
owned_reply scan_page(const shared_client& client, const std::optional<endpoint::address>& node, request command) try {
    const call_options options{.node = node, .is_idempotent = true, .needs_own_connection = true};
    const auto answered = run_call(client, std::move(command), options, wait_limit::with_connecting(client->where()));
    if (const auto failure = answered->failure()) throw *failure;
    return std::move(answered->replies().front());
} catch (const error& failure) {
    throw with_hint_if_unsupported(failure, "without SCAN, inspect() and `tranca show` can still read a lock by name");
}

// `node` is set only in a Cluster. The results go into a map because SCAN may return a key more than once.
void scan(const shared_client& client, const std::optional<endpoint::address>& node, std::string_view pattern,
          std::map<std::string, lock_state>& locks) {
    std::string cursor = "0";
    do {
        const auto page = scan_page(client, node, request{"SCAN", cursor, "MATCH", pattern, "COUNT", keys_per_request});
        cursor = page[0].text();
        std::vector<std::string_view> names;
        for (std::size_t i = 0; i < page[1].size(); ++i)
            if (const auto name = page[1][i].text(); !name.empty() && !is_helper_key(name)) names.push_back(name);
        add_locks(client, names, locks);
    } while (cursor != "0");
}

// Names the holder exactly as it is stored, because another version of the library may have written it.
request release_for(const lock_state& lock, const lock_holder& holder, milliseconds grace) {
    const auto& name = holder.key;
    if (lock.type == lock_state::kind::book_semaphore)
        throw error(errc::wrong_type,
                    "\"" + printable(name) + "\" belongs to a book semaphore, which cannot be force-released");
    if (lock.type == lock_state::kind::atomic_semaphore) return request{"ZREM", name, holder.entry};
    if (!holder.since) return request{"EVAL", check_and_delete, 1, name, holder.entry};
    if (lock.type == lock_state::kind::mutex)
        return scripts::mutex_release.call(protocol::script_keys(protocol::kind::mutex, name), holder.entry);
    const auto keys = protocol::script_keys(protocol::kind::semaphore, name);
    if (lock.type == lock_state::kind::shared_mutex) return scripts::shared_release.call(keys, holder.entry, grace);
    return scripts::semaphore_release.call(keys, holder.entry, grace, lock.limit.value_or(holder.permits));
}

lock_state read_key(const shared_client& client, std::string_view key) {
    auto state =
        parse_lock_state(key, run_idempotent(client, query_for(tranca::managed::key{std::string{key}}.bytes())));
    if (!state) throw error(errc::wrong_type, "\"" + printable(key) + "\" is not a lock that tranca recognizes");
    return std::move(*state);
}

// Labels cannot tell holders apart, because all threads of a process share the default one.
bool have_same_holder(const lock_state& left, const lock_state& right) {
    if (!left.held() || !right.held()) return false;
    const auto& first = left.holders.front();
    const auto& second = right.holders.front();
    const bool are_managed = first.since && second.since;
    if (!are_managed) return first.entry == second.entry;
    return token::from_string(first.token).stem() == token::from_string(second.token).stem();
}

// The lock is held if a majority of the masters names the same holder. Waiters queue on one of them.
lock_state read_quorum(const lock_context& lock) {
    std::vector<lock_state> states;
    for (std::size_t index = 0; index < lock.key_count(); ++index) {
        try {
            states.push_back(read_key(lock.clients[index], lock.name().bytes()));
        } catch (const error&) {
            if (index + 1 - states.size() > lock.key_count() - lock.keys_needed()) throw;
        }
    }
    lock_state result{.name = states.front().name};
    for (const auto& candidate : states) {
        const auto agrees = [&](const lock_state& other) { return have_same_holder(candidate, other); };
        if (std::cmp_greater_equal(std::ranges::count_if(states, agrees), lock.keys_needed())) result = candidate;
    }
    result.waiters = std::ranges::max(states, {}, &lock_state::waiters).waiters;
    return result;
}

}  // namespace

lock_state detail::read_state(const lock_context& lock) {
    if (auto faked = lock.backend ? lock.backend->inspect() : std::nullopt) return std::move(*faked);
    if (lock.is_quorum()) return read_quorum(lock);
    auto state = read_key(lock.clients.front(), lock.name().bytes());
    for (std::size_t index = 1; index < lock.key_count(); ++index) {
        const auto next = read_key(lock.clients.front(), lock.name(index).bytes());
        state.holders.insert(state.holders.end(), next.holders.begin(), next.holders.end());
        state.waiters += next.waiters;
    }
    std::ranges::stable_sort(state.holders, {},
                             [](const lock_holder& holder) { return holder.remaining.value_or(milliseconds::max()); });
    if (state.held()) return state;
    // The kind cannot be inferred from a key without holders, so it is taken from the primitive.
    const auto type = lock.commands_of().type();
    if (type == protocol::kind::shared_mutex) state.type = lock_state::kind::shared_mutex;
    else if (lock.commands_of().has_shared_key()) state.type = lock_state::kind::semaphore;
    return state;
}

bool detail::release_holder(const shared_client& client, const lock_state& lock, const lock_holder& holder) {
    const bool was_held =
        result_of(run_idempotent(client, release_for(lock, holder, client->options().max_clock_setback))) ==
        ownership::ours;
    for (const auto& held : client->queues().holders(holder.key)) {
        const bool is_quorum = held->context().is_quorum();  // The other masters still have the lock.
        if (!is_quorum && held->owner().text() == holder.token)
            held->mark_lost("the lock was force-released by an operator");
    }
    return was_held;
}

lock_state inspect(const client& redis, std::string_view key) { return read_key(state_of(redis), key); }

void check_notifications(const endpoint& server) {
    server.validate();
    if (server.servers != endpoint::deployment::single)
        reject_argument("{} is not a single server", server.printable());
    const auto opener = std::make_shared<connector>(server, nullptr);
    const auto channel = fmt::format("tranca:{}", token::generate().text());
    opener->open(address_of(server)).command(request{"SUBSCRIBE", channel});
    opener->open(address_of(server)).command(request{"EVAL", scripts::probe_publish.text, 0, channel, ""});
}

bool force_release(const client& redis, const lock_state& lock, const lock_holder& holder) {
    return release_holder(state_of(redis), lock, holder);
}

std::vector<lock_state> find_locks(const client& redis, std::string_view pattern) {
    const auto& state = state_of(redis);
    std::map<std::string, lock_state> by_name;
    if (state->is_cluster()) {
        run_idempotent(state, request{"TIME"});  // Any request makes the transport load the slot map.
        for (const auto& node : state->transport().servers().masters())
            scan(state, node, pattern, by_name);
    } else {
        scan(state, std::nullopt, pattern, by_name);
    }
    std::vector<lock_state> locks;
    for (auto& [name, lock] : by_name)
        locks.push_back(std::move(lock));
    return locks;
}

std::vector<lock_state> find_locks(const client& redis) {
    std::vector<lock_state> locks;
    try {
        locks = find_locks(redis, std::string{atomic_semaphore_prefix} + '*');
    } catch (const error& failure) {
        if (failure.reason() != errc::no_permission) throw;  // The ACL of the managed locks does not cover this prefix.
    }
    for (const auto& prefix : {mutex_options{}.prefix, semaphore_options{}.prefix})
        std::ranges::move(find_locks(redis, prefix + '*'), std::back_inserter(locks));
    return locks;
}

}  // namespace tranca::inline TRANCA_ABI::managed
