#pragma once

// Resolves a name or pattern from the command line to locks. Either may include the key prefix, as `list` prints it.

#include <set>
#include <vector>

#include <tranca/inspect.hpp>

#include "commands.hpp"

namespace tranca::tool {

/// Returns whether the error may mean that the server does not support the command. That includes a lost connection,
/// because twemproxy disconnects when it receives an unsupported command.
[[nodiscard]] bool is_unsupported(const error& failure);

/// Returns the addresses of the masters that serve hash slots.
[[nodiscard]] std::set<endpoint::address> cluster_masters(client& redis);

/// Returns the held locks that match options.pattern, sorted by key. Throws rather than returning a partial list.
[[nodiscard]] std::vector<lock_state> matching_locks(client& redis, const report_options& options);

/// Returns the state of the lock named by options.pattern, which may be free. Throws if the name is ambiguous, because
/// both a mutex and a semaphore with that name are held.
[[nodiscard]] lock_state named_lock(const client& redis, const report_options& options);

}  // namespace tranca::tool
