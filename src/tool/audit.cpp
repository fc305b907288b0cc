#include "commands.hpp"

#include <unistd.h>

#include <iostream>
#include <map>
#include <set>
#include <string_view>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>
#include <tranca/shared_mutex.hpp>

#include "lookup.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

using problem_list = std::vector<std::string>;

// CLUSTER SLOTS returns [first slot, last slot, [host, port, ...], replicas...] for each range.
std::set<endpoint::address> cluster_masters(client& redis) {
    std::set<endpoint::address> masters;
    const auto ranges = redis.command("CLUSTER", "SLOTS");
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        const auto master = ranges[i][2];
        const auto host = master[0].text();  // empty: the host that replied
        masters.insert({.host = host.empty() ? redis.server().host : std::string{host},
                        .port = static_cast<std::uint16_t>(master[1].integer())});
    }
    return masters;
}

void check_eviction(client& master, problem_list& problems) {
    constexpr std::string_view field = "maxmemory_policy:";
    const std::string info{master.command("INFO", "memory").text()};
    const auto start = info.find(field);
    const auto policy = start == info.npos
                            ? "unknown"
                            : info.substr(start + field.size(), info.find('\r', start) - start - field.size());
    if (policy != "noeviction")
        problems.push_back(fmt::format("maxmemory-policy is {}: {} may remove locks that are held; use noeviction",
                                       policy, master.server().printable()));
}

void check_eviction_on_all_masters(client& redis, problem_list& problems) {
    if (redis.where().servers != endpoint::deployment::cluster) return check_eviction(redis, problems);
    for (const auto& address : cluster_masters(redis)) {
        client master{redis.where().at(address)};
        check_eviction(master, problems);
    }
}

// One unused name for each master, because each node of a Cluster has its own accounts.
std::map<endpoint::address, std::string> probe_names(const client& redis, const std::string& prefix,
                                                     std::string_view kind) {
    const int candidates = redis.where().servers == endpoint::deployment::cluster ? 5'000 : 1;
    std::map<endpoint::address, std::string> names;
    for (int i = 0; i < candidates; ++i) {
        const auto name = fmt::format("tranca-audit-{}-{}-{}", kind, ::getpid(), i);
        const auto master = redis.server(prefix + name);
        names.try_emplace({.host = master.host, .port = master.port}, name);
    }
    return names;
}

void check_rights(const client& redis, const report_options& options, problem_list& problems) {
    const auto prefix = options.prefix.empty() ? mutex_options{}.prefix : options.prefix;
    const auto semaphore_prefix = options.prefix.empty() ? semaphore_options{}.prefix : options.prefix;
    try {
        for (const auto& [master, name] : probe_names(redis, prefix, "mutex"))
            static_cast<void>(mutex{redis, name, {.prefix = prefix}}.try_acquire());
        for (const auto& [master, name] : probe_names(redis, semaphore_prefix, "semaphore"))
            static_cast<void>(semaphore{redis, name, 1, {.prefix = semaphore_prefix}}.try_acquire());
        for (const auto& [master, name] : probe_names(redis, prefix, "shared"))
            static_cast<void>(shared_mutex{redis, name, {.prefix = prefix}}.try_acquire());
    } catch (const error& failure) {
        problems.emplace_back(failure.what());
    }
}

}  // namespace

int audit(client& redis, const report_options& options) {
    problem_list problems;
    for (const auto& lock : matching_locks(redis, options))
        if (lock.never_expires())
            problems.push_back(escape(lock.name) + " never expires: if its holder has crashed, it stays taken");
    check_eviction_on_all_masters(redis, problems);
    check_rights(redis, options, problems);
    for (auto& problem : problems)
        problem = escape_message(problem);
    if (options.is_json) std::cout << nlohmann::json(problems).dump(2) << '\n';
    else
        for (const auto& problem : problems)
            std::cout << problem << '\n';
    return problems.empty() ? success : found_problems;
}

}  // namespace tranca::tool
