#pragma once

// Finds processes in /proc. The results are snapshots: a process may have started or ended since.

#include <sys/types.h>

#include <span>
#include <vector>

namespace tranca::tool {

struct process_info {
    pid_t pid = 0;
    pid_t parent = 0;
    pid_t session = 0;
};

/// False if /proc is missing or belongs to another PID namespace. The other functions then find nothing.
[[nodiscard]] bool can_list_processes();

/// Parents come before their children. Leaves out the `excluded` processes and their descendants.
[[nodiscard]] std::vector<process_info> descendants_of(pid_t root, std::span<const pid_t> excluded = {});

/// The parent of this process, its parent, and so on.
[[nodiscard]] std::vector<pid_t> ancestors();

}  // namespace tranca::tool
