#include "verify/faults/maintenance.hpp"

#include <sys/socket.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include "support/socket.hpp"

namespace tranca::faults_test::maintenance {

namespace {

using namespace std::chrono_literals;
using testing::sentinel_set;

// Each procedure calls a function of the guide, and then confirms that it had its effect. At first, server 0 is a
// master. Its replicas are 1 and 2 with Sentinel. In a Cluster, its replica is 3, and 6 and 7 have yet to join.
const std::map<std::string, std::string> procedures{
    {"sentinel_failover", R"(
        sentinel_failover
        stop_node "${servers[0]}"
        start_node "${servers[0]}"
        has_role "${servers[0]}" slave)"},
    // A paused replica answers INFO but applies no writes. The failover must give up, and leave the master in service.
    {"sentinel_lagging", R"(
        server "${servers[1]}" CLIENT PAUSE 3600000 WRITE
        server "${servers[0]}" PUBLISH lag 1
        [[ $(sentinel_failover 2>&1) == *'Timed out: '*has_offset* ]]
        server "${servers[1]}" CLIENT UNPAUSE
        has_role "${servers[0]}" master)"},
    // The sentinels replace the paused master while the procedure waits for that replica, so the pause must not end.
    {"sentinel_overtaken", R"(
        server "${servers[1]}" CLIENT PAUSE 3600000 WRITE
        server "${servers[0]}" PUBLISH lag 1
        has_offset() {
            for_all "${sentinels[*]}" sentinel SET down-after-milliseconds 500
            await 120 for_all "${sentinels[*]}" has_replaced "${servers[0]}"
            for_all "${sentinels[*]}" sentinel SET down-after-milliseconds 3600000
            false
        }
        trace=$(set -x; sentinel_failover 2>&1) && exit 1
        [[ $trace == *'CLIENT PAUSE'* && $trace != *'CLIENT UNPAUSE'* ]]
        stop_node "${servers[0]}"
        server "${servers[1]}" CLIENT UNPAUSE
        start_node "${servers[0]}"
        await 300 sentinel_ready)"},
    {"sentinel_coordinated", R"(
        coordinated_failover
        has_role "${servers[0]}" slave)"},
    {"sentinel_plain", R"(
        sentinel "${sentinels[0]}" FAILOVER
        await 60 for_all "${sentinels[*]}" has_replaced "${servers[0]}")"},
    {"sentinel_restart", R"(
        sentinel_rolling_restart
        ((${#stopped[@]} == 6)))"},
    {"cluster_failover", R"(
        cluster_failover "${servers[0]}"
        has_role "${servers[3]}" master)"},
    {"cluster_restart", R"(
        cluster_rolling_restart "${servers[0]}"
        ((${#stopped[@]} == 6)))"},
    // The shard is small but gets every lock, because moving thousands of empty slots would take minutes.
    {"add_shard", R"(
        add_shard "${servers[0]}" "${servers[6]}" "${servers[7]}" 0.03
        (($(server "${servers[6]}" DBSIZE) >= 6))
        has_role "${servers[7]}" slave)"},
    {"remove_shard", R"(
        add_shard "${servers[0]}" "${servers[6]}" "${servers[7]}" 0.03
        remove_shard "${servers[0]}" 127.0.0.1:1 "${servers[7]}" &
        wait $! && exit 1
        has_role "${servers[0]}" master
        remove_shard "${servers[0]}" "${servers[6]}" "${servers[7]}"
        ((${#stopped[@]} == 2 && $(nodes "${servers[0]}" | wc -l) == 6)))"},
    {"redlock_restart", R"(
        redlock_rolling_restart
        ((${#stopped[@]} == 3)))"}};

// Replaces the block that the reader adapts. The servers are children of the test, so the script asks the test to stop
// and start them, through the socket that is its standard input.
constexpr const char* own_settings = R"(
exec 3<&0 </dev/null >&2
trap 'echo "failed: $BASH_COMMAND"' EXIT
server_cli() {{ REDISCLI_AUTH={server_password} {cli} "$@"; }}
sentinel_cli() {{ REDISCLI_AUTH={sentinel_password} {cli} "$@"; }}
stop_node() {{ echo "stop ${{1##*:}}" >&3; read -r -u 3; stopped[$1]=yes; }}
start_node() {{ echo "start ${{1##*:}}" >&3; read -r -u 3; }}
master_name={master_name} sentinels=({sentinels}) servers=({servers}) check_every=1 longest_ttl={longest_ttl}
declare -A stopped=()
)";

std::string documented_script() {
    std::ifstream page{TRANCA_DOCS_DIRECTORY "/deployment.md"};
    std::string script;
    bool is_in_section = false, is_in_block = false;
    for (std::string line; std::getline(page, line);) {
        if (line.starts_with("## ")) is_in_section = line == "## Maintenance";
        if (line.starts_with("```")) is_in_block = line == "```sh";
        else if (is_in_section && is_in_block) script += line + '\n';
    }
    return script;
}

std::string settings_of(test_environment& env) {
    std::string servers, sentinels;
    for (const auto* const server : env.all_servers())
        servers += server->tcp().text() + ' ';
    for (std::size_t i = 0; env.has_sentinels() && i < sentinel_set::size; ++i)
        sentinels += fmt::format("127.0.0.1:{} ", env.sentinels().sentinel_port(i));
    const auto cli = std::filesystem::path{testing::chosen_server()}.replace_filename("redis-cli");
    return fmt::format(
        own_settings, fmt::arg("cli", '\'' + cli.string() + '\''), fmt::arg("server_password", env.server_password),
        fmt::arg("sentinel_password", env.sentinel_password), fmt::arg("master_name", sentinel_set::name),
        fmt::arg("sentinels", sentinels), fmt::arg("servers", servers),
        fmt::arg("longest_ttl", std::chrono::ceil<std::chrono::seconds>(env.load().ttl).count()));
}

// A server that is stopped loses its data, because none has persistence.
void stop_or_start(test_environment& env, const std::string& request) {
    const bool stops = request.starts_with("stop");
    const auto port = std::stoi(request.substr(request.find(' ')));
    for (auto* const server : env.all_servers())
        if (server->port() == port) return stops ? server->shut_down() : server->start_again();
    for (std::size_t i = 0; i < sentinel_set::size; ++i) {
        if (env.sentinels().sentinel_port(i) != port) continue;
        return stops ? env.sentinels().sentinel_process(i).terminate() : env.sentinels().start_sentinel_again(i);
    }
}

void serve_requests(test_environment& env, const testing::unique_fd& channel) {
    std::string request;
    for (char next = 0; ::recv(channel.get(), &next, 1, 0) == 1;) {
        request += next;
        if (next != '\n') continue;
        env.record_step(request);
        stop_or_start(env, request);
        request.clear();
        testing::send_all(channel, "\n");
    }
}

}  // namespace

void run(test_environment& env, const std::string& procedure) {
    std::array<int, 2> ends{};
    const int status = ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data());
    if (status != 0) throw std::runtime_error{"socketpair failed"};
    const testing::unique_fd ours{ends[0]};
    testing::unique_fd theirs{ends[1]};
    const testing::temporary_directory home;
    env.record_step(procedure);
    auto shell =
        testing::process::start({"bash", "-c", documented_script() + settings_of(env) + procedures.at(procedure)},
                                {.output = home / "output", .channel = theirs.get()});
    theirs.reset();
    serve_requests(env, ours);
    if (shell.wait(1min) == testing::exited(0)) return;
    std::ostringstream text;
    text << "the procedure failed:\n" << std::ifstream{home / "output"}.rdbuf();
    throw std::runtime_error{text.str()};
}

bool has_coordinated_failover() { return std::stoi("0" + testing::redis_server{}.raw().info("valkey_version")) >= 9; }

}  // namespace tranca::faults_test::maintenance
