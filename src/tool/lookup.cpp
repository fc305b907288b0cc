#include "lookup.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "text.hpp"

namespace tranca::tool {

namespace {

std::vector<std::string> prefixes_of(const report_options& options) {
    if (!options.prefix.empty()) return {options.prefix};
    return {mutex_options{}.prefix, semaphore_options{}.prefix};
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

void add_matches(const client& redis, const std::string& pattern, std::map<std::string, lock_state>& locks) {
    try {
        for (const auto& lock : find_locks(redis, pattern))
            locks.emplace(lock.name, lock);
    } catch (const error& failure) {
        if (failure.reason() == errc::no_permission)
            print_message("this ACL user can read only some of the keys; use --prefix to select them");
        throw;
    }
}

// A key outside the prefixes may be application data, so it counts as a lock only if it holds a tranca owner token.
lock_state lock_outside_prefixes(const client& redis, const std::string& key) {
    try {
        if (auto lock = inspect(redis, key); lock.held() && lock.holders.front().since) return lock;
    } catch (const error& failure) {
        if (failure.reason() != errc::wrong_type && failure.reason() != errc::no_permission) throw;
    }
    return {.name = key};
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
        const auto host = master[0].is_nil() ? std::string_view{} : master[0].text();
        const bool is_unknown = host.empty() || host == "?";  // Then the host of the node that replied is used.
        masters.insert({.host = is_unknown ? redis.server().host : std::string{host},
                        .port = static_cast<std::uint16_t>(master[1].integer())});
    }
    return masters;
}

std::vector<lock_state> matching_locks(client& redis, const report_options& options) {
    const auto prefixes = prefixes_of(options);
    require_all_nodes(redis, prefixes.front());
    const auto pattern = name_pattern(options.pattern);
    std::map<std::string, lock_state> locks;
    for (const auto& prefix : prefixes) {
        add_matches(redis, quote_for_glob(prefix) + pattern, locks);
        if (pattern.starts_with(prefix))
            add_matches(redis, quote_for_glob(prefix) + pattern.substr(prefix.size()), locks);
    }
    std::vector<lock_state> sorted;
    for (auto& [key, lock] : locks)
        sorted.push_back(std::move(lock));
    return sorted;
}

lock_state named_lock(const client& redis, const report_options& options) {
    const auto name = unescape(options.pattern);
    const auto prefixes = prefixes_of(options);
    const bool is_key = std::ranges::any_of(prefixes, [&](const auto& prefix) { return name.starts_with(prefix); });
    if (is_key)
        if (auto lock = inspect(redis, name); lock.held()) return lock;
    std::vector<lock_state> locks;
    for (const auto& prefix : prefixes)
        if (auto lock = inspect(redis, prefix + name); lock.held()) locks.push_back(std::move(lock));
    if (locks.size() > 1)
        throw error(errc::invalid_argument,
                    "the name is ambiguous; use " + escape(locks[0].name) + " or " + escape(locks[1].name));
    if (!locks.empty()) return locks.front();
    return is_key || !options.prefix.empty() ? lock_state{.name = name} : lock_outside_prefixes(redis, name);
}

}  // namespace tranca::tool
