#pragma once

// The servers under test. Each deployment is started on first use and stopped when the program exits.
//
// Temporary servers listen on loopback TCP and have persistence disabled. If TRANCA_BENCH_REDIS_URL is set, it replaces
// the single server. The suite never flushes or reconfigures that server, and all of its own keys contain key_prefix().

#include <sys/types.h>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <tranca/tranca.hpp>

namespace tranca::bench {

enum class deployment {
    single,   ///< One server.
    rtt_1ms,  ///< The single server behind a relay that adds 1 ms to each round trip.
    masters,  ///< Five independent servers, for a quorum.
    cluster,  ///< A Redis Cluster of three masters.
};

/// Returns the servers of a deployment. Throws std::runtime_error if one fails to start or its URL is unsupported.
[[nodiscard]] const std::vector<connection_options>& servers_of(deployment kind);

[[nodiscard]] std::deque<connection> connect_to_all(const std::vector<connection_options>& servers);

/// Returns the value of a field in an INFO reply, or an empty string if the field is missing.
[[nodiscard]] std::string info_field(std::string_view info, std::string_view name);

/// Returns the process ID of a temporary server, or std::nullopt for any other server.
[[nodiscard]] std::optional<pid_t> process_of(const connection_options& server);

/// Returns the random string that is part of every key created by this process.
[[nodiscard]] const std::string& key_prefix();

/// Deletes the keys that contain key_prefix() from the single server.
void remove_own_keys();

/// Prints the reason and exits without cleaning up. May be called from any thread.
[[noreturn]] void abort_suite(std::string_view reason);

/// A watchdog that aborts the suite if a server goes down, because acquire() would otherwise wait forever. It sends no
/// requests, which would distort the counters, and therefore cannot detect a server that hangs.
class outage_watchdog {
public:
    explicit outage_watchdog(const std::vector<connection_options>& servers);

private:
    std::jthread thread_;
};

}  // namespace tranca::bench
