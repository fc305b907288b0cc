#pragma once

// The servers under test. Each deployment starts when a benchmark first needs it, and ends with the program.
//
// Private servers listen on loopback TCP and store nothing on disk. REDIS_URL replaces the single server. That server
// may hold other data: the suite never flushes or configures it, and the names of its locks contain key_prefix().

#include <sys/types.h>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <tranca/basic.hpp>
#include <tranca/client.hpp>

namespace tranca::bench {

enum class deployment {
    single,         ///< One server.
    distant,        ///< The same server, with a round trip that is a millisecond longer.
    masters,        ///< Five independent servers, for a quorum.
    cluster,        ///< A Redis Cluster of three masters.
    large_cluster,  ///< One of six.
};

/// Throws std::runtime_error if a server does not start, or if the suite cannot use REDIS_URL.
[[nodiscard]] const std::vector<endpoint>& servers_of(deployment kind);

/// Converts the address, credentials and timeouts of a single server for the basic tier.
[[nodiscard]] basic::connection_options basic_options(const endpoint& server);

[[nodiscard]] std::deque<basic::connection> connect_to_all(const std::vector<endpoint>& servers);

/// The value of one field in the reply to INFO. Empty if the field is missing.
[[nodiscard]] std::string info_field(std::string_view info, std::string_view name);

/// The process id of a private server. Empty for any other server.
[[nodiscard]] std::optional<pid_t> process_of(const endpoint& server);

/// The index of the server that owns a hash slot, in a Cluster of so many nodes.
[[nodiscard]] std::size_t cluster_node_of(std::size_t slot, std::size_t nodes);

/// Part of every key. Each start of the program has its own.
[[nodiscard]] const std::string& key_prefix();

/// Deletes the keys that contain key_prefix() from the single server.
void remove_own_keys();

/// Ends the program from any thread, without cleaning up.
[[noreturn]] void abort_suite(std::string_view reason);

/// While it exists, the program ends if a server closes its connection and accepts no new one: acquire() would wait
/// for ever. It sends no request, so it does not notice a server that only hangs.
class outage_watch {
public:
    explicit outage_watch(const std::vector<endpoint>& servers);

private:
    std::deque<basic::connection> connections_;
    std::jthread thread_;
};

}  // namespace tranca::bench
