#pragma once

// Reads the process tree from /proc. The results are snapshots, so processes may have started or exited since.

#include <sys/types.h>

#include <span>
#include <vector>

namespace tranca::tool {

struct process_info {
    pid_t pid = 0;
    pid_t parent = 0;
    pid_t session = 0;
};

/// Returns false if /proc is missing or belongs to another PID namespace. The functions below then return nothing.
[[nodiscard]] bool can_list_processes();

/// Returns the descendants of `root`, parents first, without the `excluded` processes and their descendants.
[[nodiscard]] std::vector<process_info> descendants_of(pid_t root, std::span<const pid_t> excluded = {});

/// Returns the ancestors of this process, starting with its parent.
[[nodiscard]] std::vector<pid_t> ancestors();

}  // namespace tranca::tool
