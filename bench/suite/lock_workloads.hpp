#pragma once

#include <map>
#include <string>

#include "support/workload.hpp"

namespace tranca::bench {

/// Returns, by name, the workloads that px_lock, managed::mutex and the other libraries all run.
[[nodiscard]] const std::map<std::string, workload>& lock_workloads();

}  // namespace tranca::bench
