#pragma once

// The servers under test. Each deployment starts when a benchmark first needs it, and ends with the program.
//
// Private servers listen on loopback TCP and store nothing on disk. REDIS_URL replaces the single server. That server
// may hold other data: the suite never flushes or configures it, and uses only keys that contain key_prefix().

#include <cstddef>
#include <string>
#include <vector>

#include <tranca/endpoint.hpp>

namespace tranca::bench {

enum class deployment {
    single,   ///< One server.
    masters,  ///< Five independent servers, for a quorum.
    cluster,  ///< A Redis Cluster of three masters.
};

/// Throws std::runtime_error if a server does not start, or if the suite cannot use REDIS_URL.
[[nodiscard]] const std::vector<endpoint>& servers_of(deployment kind);

/// The index of the server in servers_of(deployment::cluster) that owns a hash slot.
[[nodiscard]] std::size_t cluster_node_of(std::size_t slot);

/// Part of every key. Each start of the program has its own.
[[nodiscard]] const std::string& key_prefix();

/// Deletes the keys that contain key_prefix() from the single server.
void remove_own_keys();

}  // namespace tranca::bench
