// faults: every state that turns a Redis server into a problem, each by one call.
//
//     const fault busy = busy_script(server);        // in force when the call returns, over when `busy` goes
//     flush_scripts(server);                         // done and over
//     const acl_user reader = user_with(server, {"~*", "&*", "+@read"});      // an ACL user, for client{reader.url()}
//
// For one server; the network's faults are in tcp_proxy.hpp, a wholly invented server is fake_server.hpp, a dying
// client is in process.hpp. Two faults on one server at a time are fine unless both set the same thing (memory and
// eviction).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "support/redis_server.hpp"

namespace tranca::testing {

// Something wrong with a server, until the object goes.
class [[nodiscard]] fault {
public:
    explicit fault(std::function<void()> undo) : undo_{std::move(undo)} {}
    fault(fault&& other) noexcept : undo_{std::exchange(other.undo_, nullptr)} {}
    fault& operator=(fault&& other) noexcept {
        std::swap(undo_, other.undo_);
        return *this;
    }
    ~fault();  // end(), and a test failure if that throws

    void end();  // undoes it now; returns when the server is well again; a second call does nothing

private:
    std::function<void()> undo_;
};

// The process.
fault frozen(redis_server& server);       // SIGSTOP: accepts connections, never replies
fault unreachable(redis_server& server);  // SIGKILL: refuses connections; undo starts it again, empty
fault loading(redis_server& server);      // restarts with its keys, replies -LOADING to everything
fault busy_script(redis_server& server);  // -BUSY to everything; undo is SCRIPT KILL

// Whether loading() works on this server. Early releases of Redis 6.2 lack a setting that it needs.
[[nodiscard]] bool can_prolong_loading(redis_server& server);

// The role.
fault demoted(redis_server& server);      // a replica of nobody: writes get -READONLY
fault no_replicas(redis_server& server);  // writes get -NOREPLICAS

// Memory and disk.
fault out_of_memory(redis_server& server);               // writes that need memory get -OOM
fault disk_error(redis_server& server);                  // writes get -MISCONF, DEL too
std::int64_t evict_keys_with_ttl(redis_server& server);  // by volatile-ttl; returns how many went
// Blocks the server for some milliseconds, then runs the command. For commands that lose keys: fences are not
// guaranteed to grow if two grants and the loss between them fall into one millisecond.
void run_slowly(redis_server& server, const std::vector<std::string>& command);

// Scripts.
void flush_scripts(redis_server& server);  // the next EVALSHA gets -NOSCRIPT

// Connections.
enum class paused_commands { writes, all };
fault too_many_clients(redis_server& server);  // lets in none beyond those that are open
fault paused(redis_server& server, std::chrono::milliseconds span, paused_commands which = paused_commands::writes);
void close_idle_connections(redis_server& server);  // by `timeout 1`, takes up to 3 s; blocked ones stay
// CLIENT KILL of the connections with this name, or of all but raw_clients. Returns how many.
std::int64_t kill_connections(redis_server& server, std::string_view name = {});

// Keys.
void make_wrong_type(redis_server& server, const std::string& key);  // a list stands where the lock was

// Permissions.
fault password_required(redis_server& server,
                        const std::string& password);  // of new connections; server.url() contains it

// An ACL user, deleted (and its connections closed) with the object.
class acl_user {
public:
    // Rules as of ACL SETUSER, applied to a user without any right.
    acl_user(redis_server& server, std::string name, const std::vector<std::string>& rules);

    [[nodiscard]] std::string url() const;  // logs in as this user
    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] const std::string& password() const { return password_; }

private:
    redis_server* server_;
    std::string name_;
    std::string password_;
    fault deletion_;
};

acl_user user_without(redis_server& server, const std::vector<std::string>& commands);  // {"client", "info", "hello"}
acl_user user_with(redis_server& server, const std::vector<std::string>& rules);        // any: {"~*", "+set", "+get"}

}  // namespace tranca::testing
