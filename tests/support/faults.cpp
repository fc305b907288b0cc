#include "support/faults.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <exception>
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <utility>

#include "support/deadline.hpp"

namespace tranca::testing {
namespace {

using namespace std::chrono_literals;

const std::string filler = "filler-of-the-test-kit";

std::string config(redis_server& server, const std::string& name) {
    return server.checked_command({"CONFIG", "GET", name})[1].text;
}

void configure(redis_server& server, const std::string& name, const std::string& value) {
    server.checked_command({"CONFIG", "SET", name, value});
}

// Changes a configuration parameter for the lifetime of the returned fault.
fault configured(redis_server& server, const std::string& name, const std::string& value) {
    const std::string before = config(server, name);
    configure(server, name, value);
    return fault{[&server, name, before] { configure(server, name, before); }};
}

// Extracts one field from a line of CLIENT LIST, such as "id=3 addr=... name=... flags=N".
std::string field(const std::string& line, const std::string& name) {
    const std::string text = " " + line + " ";
    const auto start = text.find(" " + name + "=") + name.size() + 2;
    return text.substr(start, text.find(' ', start) - start);
}

std::int64_t keys_with_ttl(redis_server& server) {
    std::int64_t sum = 0;
    for (const auto& line : server.checked_command({"INFO", "KEYSPACE"}).lines()) {  // db0:keys=3,expires=1,avg_ttl=0
        const auto position = line.find("expires=");
        if (position != std::string::npos) sum += std::stoll(line.substr(position + 8));
    }
    return sum;
}

bool ping_fails_with(redis_server& server, const char* error) { return server.command({"PING"}).is_error(error); }
bool answers_ping(redis_server& server) { return server.command({"PING"}) == "PONG"; }

}  // namespace

fault::~fault() {
    try {
        end();
    } catch (const std::exception& error) {
        ADD_FAILURE() << "a fault could not be undone: " << error.what();
    }
}

void fault::end() {
    if (const auto undo = std::exchange(undo_, nullptr)) undo();
}

fault frozen(redis_server& server) {
    server.freeze();
    return fault{[&server] { server.resume(); }};
}

fault unreachable(redis_server& server) {
    server.sigkill();
    return fault{[&server] { server.start_again(); }};
}

fault busy_script(redis_server& server) {
    auto threshold = std::make_shared<fault>(configured(server, "lua-time-limit", "10"));
    auto runner = std::make_shared<raw_client>(server.raw());
    runner->send({"EVAL", "while true do end", "0"});
    wait_or_throw(10s, "the server did not become busy", [&] { return ping_fails_with(server, "BUSY"); });
    return fault{[&server, threshold, runner] {
        server.checked_command({"SCRIPT", "KILL"});
        runner->receive();
        wait_or_throw(10s, "the server is still busy", [&] { return answers_ping(server); });
        threshold->end();
    }};
}

fault demoted(redis_server& server) {
    server.checked_command({"REPLICAOF", "127.0.0.1", "1"});
    return fault{[&server] { server.checked_command({"REPLICAOF", "NO", "ONE"}); }};
}

fault no_replicas(redis_server& server) {
    return configured(server, "min-replicas-to-write", "99");  // No test has that many replicas.
}

fault out_of_memory(redis_server& server) {
    auto policy = std::make_shared<fault>(configured(server, "maxmemory-policy", "noeviction"));
    auto limit = std::make_shared<fault>(configured(server, "maxmemory", "1"));
    return fault{[policy, limit] {
        limit->end();
        policy->end();
    }};
}

void run_slowly(redis_server& server, const std::vector<std::string>& command) {
    auto raw = server.raw();
    raw.checked_command({"MULTI"});
    raw.checked_command({"EVAL", "for _ = 1, 2000000 do end", "0"});
    raw.checked_command(command);
    raw.checked_command({"EXEC"});
}

std::int64_t evict_keys_with_ttl(redis_server& server) {
    const fault policy = configured(server, "maxmemory-policy", "volatile-ttl");
    const std::int64_t before = keys_with_ttl(server);
    server.checked_command({"SETRANGE", filler, std::to_string(3'000'000), "x"});
    const fault filled{[&server] { server.checked_command({"DEL", filler}); }};
    const fault memory = configured(server, "maxmemory", "0");
    run_slowly(server, {"CONFIG", "SET", "maxmemory", "1500000"});
    wait_or_throw(10s, "the keys with a TTL were not evicted", [&] {
        server.command({"APPEND", filler, "x"});  // A write triggers eviction even if it then fails.
        return keys_with_ttl(server) == 0;
    });
    return before;
}

// The RDB file cannot replace a directory, so every BGSAVE fails as it would on a broken disk.
fault disk_error(redis_server& server) {
    const auto dump = server.directory() / "dump.rdb";
    auto points = std::make_shared<fault>(configured(server, "save", "3600 1000000000"));
    std::filesystem::remove(dump);
    std::filesystem::create_directory(dump);
    server.checked_command({"BGSAVE"});
    wait_or_throw(10s, "BGSAVE did not fail",
                  [&] { return server.checked_command({"INFO"}).field("rdb_last_bgsave_status") == "err"; });
    return fault{[&server, dump, points] {
        std::filesystem::remove(dump);
        server.checked_command({"SAVE"});
        std::filesystem::remove(dump);
        points->end();
    }};
}

fault too_many_clients(redis_server& server) {
    const std::size_t open = server.checked_command({"CLIENT", "LIST"}).lines().size();
    return configured(server, "maxclients", std::to_string(open));
}

fault paused(redis_server& server, std::chrono::milliseconds span, paused_commands which) {
    server.checked_command(
        {"CLIENT", "PAUSE", std::to_string(span.count()), which == paused_commands::all ? "ALL" : "WRITE"});
    return fault{[&server] { server.checked_command({"CLIENT", "UNPAUSE"}); }};
}

std::int64_t kill_connections(redis_server& server) {
    std::int64_t count = 0;
    for (const auto& line : server.checked_command({"CLIENT", "LIST"}).lines())
        if (field(line, "name") != raw_options{}.name)
            count += server.checked_command({"CLIENT", "KILL", "ID", field(line, "id")}).integer;
    return count;
}

void make_wrong_type(redis_server& server, const std::string& key) {
    server.checked_command({"DEL", key});
    server.checked_command({"LPUSH", key, "x"});
}

fault password_required(redis_server& server, const std::string& password) {
    const std::string before = config(server, "requirepass");
    server.set_password(password);
    return fault{[&server, before] { server.set_password(before); }};
}

acl_user::acl_user(redis_server& server, std::string name, const std::vector<std::string>& rules)
    : server_{&server}, name_{std::move(name)}, password_{"of-" + name_}, deletion_{[&server, user = name_] {
          server.checked_command({"ACL", "DELUSER", user});
      }} {
    command_args words{"ACL", "SETUSER", name_, "reset", "on", ">" + password_};
    words.insert(words.end(), rules.begin(), rules.end());
    server.checked_command(words);
}

std::string acl_user::url() const { return server_->url_as(name_, password_); }

}  // namespace tranca::testing
