#include "lookup.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "text.hpp"

namespace tranca::tool {

namespace {

std::vector<std::string> prefixes_of(const report_options& options) {
    if (!options.prefix.empty()) return {options.prefix};
    return {mutex_options{}.prefix, semaphore_options{}.prefix, managed::detail::atomic_semaphore_prefix};
}

// The ACL of the managed locks does not cover atomic semaphores, so access is required only if the user asks for them.
bool is_optional(const std::string& prefix, const report_options& options) {
    return prefix == managed::detail::atomic_semaphore_prefix && options.prefix.empty() &&
           !options.pattern.starts_with(prefix);
}

std::string quote_for_glob(std::string_view bytes, std::string_view special = "\\*?[") {
    std::string pattern;
    for (const char byte : bytes) {
        if (special.find(byte) != special.npos) pattern += '\\';
        pattern += byte;
    }
    return pattern;
}

// A backslash that `list` printed as \x5c is part of the name. Any other backslash is a Redis glob escape.
std::string name_pattern(const std::string& argument) {
    if (argument.empty()) return "*";
    const auto bytes = unescape(argument);
    return bytes == argument ? argument : quote_for_glob(bytes, "\\");
}

bool mentions(const error& failure, std::string_view word) { return failure.text().find(word) != std::string::npos; }

// Detects a Cluster node by the fact that it rejects a command whose keys are in different hash slots. Unlike the
// CLUSTER commands, this probe needs no extra ACL permissions.
bool has_hash_slots(client& redis, const std::string& prefix) try {
    redis.command("EXISTS", prefix + "a", prefix + "b");
    return false;
} catch (const error& failure) {
    if (mentions(failure, "CROSSSLOT") || mentions(failure, "MOVED")) return true;
    if (!is_unsupported(failure)) throw;
    return false;  // The server is a proxy that accepts only one key per command.
}

// Counts node IDs as well as addresses, because nodes may announce no host and proxies may report no IDs.
// Returns nullopt if CLUSTER SLOTS is unsupported, as on Redis Enterprise, or if the ACL user may not run it.
std::optional<std::size_t> count_masters(client& redis) try {
    std::set<std::string> ids;
    const auto ranges = redis.command("CLUSTER", "SLOTS");
    for (std::size_t i = 0; i < ranges.size(); ++i)
        if (const auto master = ranges[i][2]; master.size() > 2 && !master[2].is_nil()) ids.emplace(master[2].text());
    return std::max(ids.size(), cluster_masters(redis).size());
} catch (const error& failure) {
    if (!is_unsupported(failure) && failure.reason() != errc::no_permission) throw;
    return std::nullopt;
}

// Even with a single master, one key must be probed, because this node could be a replica that redirects every key.
// If the slot map is unavailable, a larger sample of keys is probed instead.
bool serves_all_slots(client& redis, const std::string& prefix) try {
    const auto masters = count_masters(redis);
    if (masters > 1U) return false;
    const int sample_size = masters ? 1 : 256;
    for (int i = 0; i < sample_size; ++i)
        redis.command("EXISTS", prefix + std::to_string(i));
    return true;
} catch (const error& failure) {
    if (!mentions(failure, "MOVED")) throw;
    return false;
}

void require_all_nodes(client& redis, const std::string& prefix) {
    if (redis.where().servers == endpoint::deployment::cluster) return;
    if (has_hash_slots(redis, prefix) && !serves_all_slots(redis, prefix))
        throw error(errc::invalid_argument,
                    "this server is a Cluster node that has only some of the keys; use a redis-cluster:// URL");
}

void add_matches(const client& redis, const std::string& pattern, bool may_skip,
                 std::map<std::string, lock_state>& locks) {
    try {
        for (const auto& lock : find_locks(redis, pattern))
            locks.emplace(lock.name, lock);
    } catch (const error& failure) {
        if (failure.reason() != errc::no_permission) throw;
        if (!may_skip) {
            print_message("this ACL user can read only some of the keys; use --prefix to select them");
            throw;
        }
        static bool has_warned = false;  // `watch` repeats the search every second.
        if (!std::exchange(has_warned, true))
            print_message("skipping " + pattern + ", which this ACL user cannot read");
    }
}

// Returns nullopt if the key exists but is not a lock.
std::optional<lock_state> inspect_if_lock(const client& redis, const std::string& key) try {
    return inspect(redis, key);
} catch (const error& failure) {
    if (failure.reason() != errc::wrong_type) throw;
    return std::nullopt;
}

// Also accepts a key that is too long or out of this client's reach, which counts as missing.
std::optional<lock_state> try_inspect(const client& redis, const std::string& key,
                                      std::vector<std::string>* unreadable = nullptr) try {
    return inspect_if_lock(redis, key);
} catch (const error& failure) {
    const auto reason = failure.reason();
    const bool is_unreadable = reason == errc::no_permission || reason == errc::moved;
    if (!is_unreadable && reason != errc::invalid_argument) throw;
    if (is_unreadable && unreadable != nullptr) unreadable->push_back(escape(key));
    return lock_state{.name = key};
}

// Ignores all errors, so that a job does not depend on Cluster nodes other than that of its own key.
bool is_atomic_semaphore(const client& redis, const std::string& key) try {
    return inspect(redis, key).type == lock_state::kind::atomic_semaphore;
} catch (const error&) {
    return false;
}

// The counter of a book semaphore has no holders, but must not pass for a free lock.
bool is_in_use(const lock_state& lock) { return lock.held() || is_book(lock); }

// Outside the prefixes, a string without an owner token of ours is more likely to be application data than a lock.
// So is one that looks like a mutex, as any "<MD5>-<suffix>" does, but has no TTL.
bool is_unrecognized(const lock_state& lock) {
    if (!lock.held()) return false;
    const auto& holder = lock.holders.front();
    const bool has_managed_token = holder.since.has_value();
    return holder.label.empty() || (has_managed_token && !holder.remaining);
}

}  // namespace

bool is_unsupported(const error& failure) {
    return failure.reason() == errc::server || failure.reason() == errc::unavailable ||
           failure.reason() == errc::connection_lost;
}

// CLUSTER SLOTS returns [first slot, last slot, [host, port, ...], replicas...] for each range.
std::set<endpoint::address> cluster_masters(client& redis) {
    std::set<endpoint::address> masters;
    const auto ranges = redis.command("CLUSTER", "SLOTS");
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        const auto master = ranges[i][2];
        const auto host = master[0].is_nil() ? std::string{} : master[0].text();
        const bool is_unknown = host.empty() || host == "?";  // Then the host of the node that replied is used.
        masters.insert(
            {.host = is_unknown ? redis.server().host : host, .port = static_cast<std::uint16_t>(master[1].integer())});
    }
    return masters;
}

std::vector<lock_state> matching_locks(client& redis, const report_options& options) {
    const auto prefixes = prefixes_of(options);
    require_all_nodes(redis, prefixes.front());
    const auto pattern = name_pattern(options.pattern);
    std::map<std::string, lock_state> locks;
    for (const auto& prefix : prefixes) {
        add_matches(redis, quote_for_glob(prefix) + pattern, is_optional(prefix, options), locks);
        if (pattern.starts_with(prefix))
            add_matches(redis, quote_for_glob(prefix) + pattern.substr(prefix.size()), false, locks);
    }
    std::vector<lock_state> sorted;
    for (auto& [key, lock] : locks)
        sorted.push_back(std::move(lock));
    return sorted;
}

std::optional<lock_state> named_lock(const client& redis, const report_options& options) {
    const auto name = unescape(options.pattern);
    const auto prefixes = prefixes_of(options);
    const bool is_key = std::ranges::any_of(prefixes, [&](const auto& prefix) { return name.starts_with(prefix); });
    std::vector<std::string> unreadable;

    std::optional<lock_state> exact = lock_state{.name = options.prefix + name};
    if (is_key) {
        exact = inspect_if_lock(redis, name);
        if (!exact || is_in_use(*exact)) return exact;
    } else if (options.prefix.empty()) {
        exact = try_inspect(redis, name, &unreadable);
        if (exact && is_unrecognized(*exact)) exact.reset();
    }

    std::vector<lock_state> prefixed;
    bool has_other_data = !exact;
    for (const auto& prefix : prefixes) {
        auto lock = is_optional(prefix, options) ? try_inspect(redis, prefix + name, &unreadable)
                                                 : inspect_if_lock(redis, prefix + name);
        if (!lock) has_other_data = true;
        else if (is_in_use(*lock)) prefixed.push_back(std::move(*lock));
    }
    // A book semaphore has no other name to select it by, and its own helper lock must not hide it.
    if (exact && exact->held() && is_book(*exact)) {
        for (const auto& lock : prefixed)
            print_message(escape(lock.name) + " is also held; use that key to select it");
        return exact;
    }
    if (prefixed.size() > 1)
        throw error(errc::invalid_argument,
                    "the name is ambiguous; use " + escape(prefixed[0].name) + " or " + escape(prefixed[1].name));
    if (!prefixed.empty()) return prefixed.front();
    if (exact && is_in_use(*exact)) return exact;
    if (has_other_data) return std::nullopt;
    if (!is_key && !unreadable.empty())
        print_message(
            fmt::format("could not check for a core semaphore: no access to {}", fmt::join(unreadable, " or ")));
    return exact;
}

void reject_core_semaphore(const client& redis, const std::string& key, const job_options& options) {
    const std::string advice = "`tranca run` cannot share its permits, so use another name";
    std::vector<std::string> unreadable;
    const auto lock = try_inspect(redis, key, &unreadable);
    if (!unreadable.empty()) print_message("could not check whether " + escape(key) + " holds other data");
    if (!lock) throw error(errc::invalid_argument, escape(key) + " holds data that tranca does not recognize");
    if (lock->type == lock_state::kind::atomic_semaphore)
        throw error(errc::invalid_argument, escape(key) + " is a tranca::atomic_semaphore. " + advice);
    if (is_book(*lock)) throw book_semaphore_error(key, advice);
    if (options.limit == 0 || !options.prefix.empty()) return;

    // These keys are separate from the job's, but its user probably means to share them.
    for (const auto& namesake : {options.name, managed::detail::atomic_semaphore_prefix + options.name}) {
        if (!is_atomic_semaphore(redis, namesake)) continue;
        throw error(errc::invalid_argument,
                    fmt::format("{} is a tranca::atomic_semaphore. {}, or pass --prefix {} for a separate semaphore",
                                escape(namesake), advice, semaphore_options{}.prefix));
    }
}

error book_semaphore_error(const std::string& key, const std::string& consequence) {
    return {errc::invalid_argument, escape(key) +
                                        " belongs to a clock_semaphore, fair_semaphore or guarded_semaphore, "
                                        "which stores neither its limit nor its TTL. " +
                                        consequence};
}

}  // namespace tranca::tool
