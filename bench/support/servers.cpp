#include "support/servers.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <list>
#include <mutex>
#include <optional>
#include <random>
#include <stdexcept>
#include <thread>

#include <fmt/format.h>

#include "support/peer.hpp"
#include "support/raw_connection.hpp"
#include "support/relay.hpp"
#include "support/server_process.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t hash_slots = 16'384;

// Raises the timeouts so that requests do not fail on a busy machine.
connection_options with_long_timeouts(connection_options where) {
    where.connect_timeout = where.command_timeout = 60s;
    return where;
}

std::list<testing::server_process>& temporary_servers() {
    static std::list<testing::server_process> running;
    return running;
}

std::vector<connection_options> start_servers(std::size_t count, bool in_cluster) {
    const testing::redis_server_options options{.arguments = {"--tcp-backlog", "4096", "--cluster-enabled",
                                                              in_cluster ? "yes" : "no", "--cluster-node-timeout",
                                                              "120000"}};
    std::vector servers(count, with_long_timeouts({}));
    for (auto& where : servers)
        where.port = temporary_servers().emplace_back(options).port();
    return servers;
}

// The baselines, the relay and the peers connect without tranca, and would ignore what they do not support. They would
// then send the password unencrypted, or to the default address instead of the server in the URL.
void reject_unsupported(const connection_options& server) {
    if (server.tls) throw std::runtime_error("the baselines do not support TLS");
    if (!server.sentinels.empty() || !server.cluster.empty())
        throw std::runtime_error("the baselines need a single server, not Sentinel or a Cluster");
    if (!server.unix_socket.empty() && !peers().empty())
        throw std::runtime_error("the peers do not support Unix sockets");
    for (const auto& field : {server.host, server.unix_socket, server.user, server.password})
        if (field.find_first_of("\r\n") != std::string::npos)
            throw std::runtime_error("a line break cannot be passed to the relay or the peers");
}

std::vector<connection_options> single_server() {
    const char* url = std::getenv("TRANCA_BENCH_REDIS_URL");
    if (url == nullptr || *url == '\0') return start_servers(1, false);
    try {
        const auto server = connection_options::parse(url);
        reject_unsupported(server);
        const connection validated{server};  // Sends nothing. A malformed host could contain the login, and be printed.
        return {with_long_timeouts(server)};
    } catch (const std::exception& failure) {
        throw std::runtime_error(fmt::format("cannot use TRANCA_BENCH_REDIS_URL: {}", failure.what()));
    }
}

void await_cluster(connection& node) {
    const auto deadline = clock::now() + 120s;
    while (node.command({"CLUSTER", "INFO"}).text().find("cluster_state:ok") == std::string_view::npos) {
        if (clock::now() > deadline) throw std::runtime_error("timed out waiting for the temporary Cluster to form");
        std::this_thread::sleep_for(20ms);
    }
}

// Unlike the Cluster of the tests, this one has no replicas, which would compete for the CPUs.
std::vector<connection_options> start_cluster(std::size_t size) {
    const auto servers = start_servers(size, true);
    auto nodes = connect_to_all(servers);
    std::vector<std::vector<std::string>> commands(size, {"CLUSTER", "ADDSLOTS"});
    for (std::size_t slot = 0; slot < hash_slots; ++slot)
        commands[slot * size / hash_slots].push_back(std::to_string(slot));
    for (std::size_t node = 0; node < size; ++node)
        nodes[node].command({commands[node].begin(), commands[node].end()});
    for (auto& node : nodes)
        for (const auto& server : servers)
            node.command({"CLUSTER", "MEET", server.host, std::to_string(server.port)});
    for (auto& node : nodes)
        await_cluster(node);
    return servers;
}

// A healthy server may also close an idle connection, so only a failed reconnect counts as an outage.
void reconnect_if_closed(raw_connection& idle, const connection_options& server) try {
    if (idle.is_closed()) idle = raw_connection{server};
} catch (const std::exception& failure) {
    abort_suite(fmt::format("a server is unreachable: {}", failure.what()));
}

}  // namespace

const std::vector<connection_options>& servers_of(deployment kind) {
    if (kind == deployment::masters) {
        static const auto masters = start_servers(5, false);
        return masters;
    }
    if (kind == deployment::cluster) {
        static const auto cluster = start_cluster(3);
        return cluster;
    }
    static const auto single = single_server();
    if (kind == deployment::single) return single;
    static const relay link{single.front()};
    static const std::vector relayed{link.where()};
    return relayed;
}

std::deque<connection> connect_to_all(const std::vector<connection_options>& servers) {
    std::deque<connection> connections;
    for (const auto& server : servers)
        connections.emplace_back(server).connect();
    return connections;
}

std::string info_field(std::string_view info, std::string_view name) {
    const auto label = fmt::format("\n{}:", name);
    const auto position = info.find(label);
    if (position == std::string_view::npos) return {};
    const auto value = info.substr(position + label.size());
    return std::string(value.substr(0, value.find('\r')));
}

std::optional<pid_t> process_of(const connection_options& server) {
    for (const auto& running : temporary_servers())
        if (running.tcp().host == server.host && running.port() == server.port) return running.pid();
    return std::nullopt;
}

const std::string& key_prefix() {
    static const auto prefix = fmt::format("bench-{:08x}:", std::random_device{}());
    return prefix;
}

void remove_own_keys() {
    connection redis{servers_of(deployment::single).front()};
    std::string cursor = "0";
    do {
        const auto page = redis.command({"SCAN", cursor, "MATCH", "*" + key_prefix() + "*", "COUNT", "1000"});
        cursor = page[0].text();
        for (std::size_t i = 0; i < page[1].size(); ++i)
            redis.command({"DEL", page[1][i].text()});
    } while (cursor != "0");
}

void abort_suite(std::string_view reason) {
    fmt::print(stderr, "\nbench: {}\nbench: keys that contain {} may remain\n", reason, key_prefix());
    std::_Exit(1);
}

outage_watchdog::outage_watchdog(const std::vector<connection_options>& servers) {
    std::vector<raw_connection> idle(servers.begin(), servers.end());
    thread_ = std::jthread{[servers, idle = std::move(idle)](const std::stop_token& stop) mutable {
        std::mutex mutex;
        std::condition_variable_any timer;
        std::unique_lock locked{mutex};
        while (!timer.wait_for(locked, stop, 1s, [&] { return stop.stop_requested(); }))
            for (std::size_t i = 0; i < servers.size(); ++i)
                reconnect_if_closed(idle[i], servers[i]);
    }};
}

}  // namespace tranca::bench
