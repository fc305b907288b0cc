#pragma once

// Finds the locks that a name or a pattern on the command line means. Both may also be a key, as `list` prints it.

#include <set>
#include <vector>

#include <tranca/inspect.hpp>

#include "commands.hpp"

namespace tranca::tool {

/// May the error mean that the command does not exist here? twemproxy says that by closing the connection.
[[nodiscard]] bool is_unsupported(const error& failure);

/// The masters that have hash slots.
[[nodiscard]] std::set<endpoint::address> cluster_masters(client& redis);

/// The held locks that match options.pattern, sorted by key. Throws if it cannot see all keys.
[[nodiscard]] std::vector<lock_state> matching_locks(client& redis, const report_options& options);

/// The lock that options.pattern names; it may be free. Throws if both a mutex and a semaphore of that name are held.
[[nodiscard]] lock_state named_lock(const client& redis, const report_options& options);

}  // namespace tranca::tool
