// Runs the shell functions in the section "Maintenance" of docs/deployment.md on the servers of a test environment.
#pragma once

#include <string>

#include "verify/faults/environment.hpp"

namespace tranca::faults_test::maintenance {

/// Runs the procedure with this name in maintenance.cpp. Throws with its output if it fails.
void run(test_environment& env, const std::string& procedure);

[[nodiscard]] bool has_coordinated_failover();

}  // namespace tranca::faults_test::maintenance
