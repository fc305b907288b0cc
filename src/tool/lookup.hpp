#pragma once

// Resolves a name or pattern from the command line to locks. Either may include the key prefix, as `list` prints it.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <tranca/managed/inspect.hpp>

#include "commands.hpp"

namespace tranca::tool {

using namespace managed;

/// Returns whether the error may mean that the server does not support the command. That includes a lost connection,
/// because twemproxy disconnects when it receives an unsupported command.
[[nodiscard]] bool is_unsupported(const error& failure);

/// Returns whether the key belongs to one of the three semaphores from *Redis in Action*.
[[nodiscard]] inline bool is_book(const lock_state& lock) { return lock.type == lock_state::kind::book_semaphore; }

/// Returns the addresses of the masters that serve hash slots.
[[nodiscard]] std::set<endpoint::address> cluster_masters(client& redis);

/// Returns the held locks that match options.pattern, sorted by key. Throws rather than returning a partial list,
/// except that atomic semaphores which the ACL user cannot read only cause a warning.
[[nodiscard]] std::vector<lock_state> matching_locks(client& redis, const report_options& options);

/// Returns the state of the lock named by options.pattern, which may be free. The name stands for the first of these
/// that is in use: a key with one of the prefixes, a book semaphore, the name after one of the prefixes, or any other
/// key in one of tranca's formats. If none is, but the key holds other data, the result is nullopt. Throws if the name
/// is ambiguous, because locks with that name are held under several prefixes.
[[nodiscard]] std::optional<lock_state> named_lock(const client& redis, const report_options& options);

/// Throws if acquiring permits in `key` would damage a core semaphore or other data, or if the job names an
/// atomic semaphore, whose limit it would silently bypass.
void reject_core_semaphore(const client& redis, const std::string& key, const job_options& options);

/// Returns the error for a key of a book semaphore, which ends with `consequence`.
[[nodiscard]] error book_semaphore_error(const std::string& key, const std::string& consequence);

}  // namespace tranca::tool
