// Lists the locks that never expire, and so stay taken if their holder has crashed ("Redis in Action", section 6.2.5).
//
//     locks_without_ttl URL
//
// A naive_lock has no TTL, and a timeout_lock has none if its holder crashed between its two commands. This program
// only reads, because it cannot know whether a holder is alive. Try it after `redis-cli SET lock:stuck someone`.

#include <cstdio>
#include <set>
#include <stdexcept>
#include <string>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

namespace {

// SCAN reaches only one node, so the list would silently lack the locks of all other masters.
void reject_cluster(tranca::connection& redis) {
    const auto info = redis.command("INFO", "cluster").text();
    if (info.find("cluster_enabled:1") != std::string::npos)
        throw std::runtime_error{"a Cluster is not supported, because SCAN reaches only one of its nodes"};
}

// Unlike KEYS, SCAN does not block the server, but it may return a key more than once.
std::set<std::string> find_locks(tranca::connection& redis) {
    std::set<std::string> keys;
    std::string cursor = "0";
    do {
        const auto page = redis.command("SCAN", cursor, "MATCH", "lock:*", "COUNT", 1'000, "TYPE", "string");
        cursor = page[0].text();
        for (const auto& key : page[1])
            keys.insert(key.text());
    } while (cursor != "0");
    return keys;
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: locks_without_ttl URL"};
    tranca::connection redis{argv[1]};
    reject_cluster(redis);
    int count = 0;
    for (const auto& key : find_locks(redis)) {
        constexpr int no_ttl = -1;
        const auto state = redis.transaction({{"PTTL", key}, {"GET", key}});
        if (state[0].integer() != no_ttl) continue;
        fmt::print("{} is held by {}\n", key, state[1].text());  // An owner token names its host and process.
        ++count;
    }
    fmt::print("{} {} without a TTL\n", count, count == 1 ? "lock" : "locks");
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
