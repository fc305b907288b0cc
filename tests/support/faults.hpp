// Injects faults into a real Redis server.
//
//     const fault busy = busy_script(server);  // In effect until `busy` is destroyed.
//     kill_connections(server);                // A one-time event, with nothing to undo.
//
// Faults can be combined unless they change the same setting, as out_of_memory() and evict_keys_with_ttl() do. See
// tcp_proxy.hpp for network faults, fake_server.hpp for scripted replies, and process.hpp for crashing clients.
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

// An RAII handle that undoes an injected fault when it is destroyed.
class [[nodiscard]] fault {
public:
    explicit fault(std::function<void()> undo) : undo_{std::move(undo)} {}
    fault(fault&& other) noexcept : undo_{std::exchange(other.undo_, nullptr)} {}
    fault& operator=(fault&& other) noexcept {
        std::swap(undo_, other.undo_);
        return *this;
    }
    ~fault();  // Calls end(), and fails the test if that throws.

    void end();  // Undoes the fault and waits for the server to recover. Further calls do nothing.

private:
    std::function<void()> undo_;
};

// Process faults.
fault frozen(redis_server& server);       // Sends SIGSTOP, so connections succeed but get no replies.
fault unreachable(redis_server& server);  // Kills the server. Ending the fault restarts it without its data.
fault busy_script(redis_server& server);  // Runs an endless script. Commands fail with -BUSY.

// Replication faults.
fault demoted(redis_server& server);      // Makes the server a replica. Writes fail with -READONLY.
fault no_replicas(redis_server& server);  // Writes fail with -NOREPLICAS.

// Memory and disk.
fault out_of_memory(redis_server& server);               // Writes that need memory fail with -OOM.
fault disk_error(redis_server& server);                  // All writes, including DEL, fail with -MISCONF.
std::int64_t evict_keys_with_ttl(redis_server& server);  // Returns the number of evicted keys.
// Blocks the server for a few milliseconds and then runs `command`. Use this for commands that destroy keys, because
// fencing tokens need not increase if two grants and the data loss between them fall within one millisecond.
void run_slowly(redis_server& server, const std::vector<std::string>& command);

// Connections.
enum class paused_commands { writes, all };
fault too_many_clients(redis_server& server);  // Lowers maxclients to the number of open connections.
fault paused(redis_server& server, std::chrono::milliseconds span, paused_commands which = paused_commands::writes);
// Kills all connections except those of a raw_client, and returns their number.
std::int64_t kill_connections(redis_server& server);

// Keys.
void make_wrong_type(redis_server& server, const std::string& key);  // Replaces the key with a list.

// Requires a password from new connections. The URLs that `server` returns include it while the fault lasts.
fault password_required(redis_server& server, const std::string& password);

// A temporary ACL user. The destructor deletes the user, which also closes its connections.
class acl_user {
public:
    // Applies `rules`, in the syntax of ACL SETUSER, to a user that starts without any permissions.
    acl_user(redis_server& server, std::string name, const std::vector<std::string>& rules);

    [[nodiscard]] std::string url() const;  // Includes this user's credentials.
    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] const std::string& password() const { return password_; }

private:
    redis_server* server_;
    std::string name_;
    std::string password_;
    fault deletion_;
};

}  // namespace tranca::testing
