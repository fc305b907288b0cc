// What the managed locks add to the fault-injection tests.
#pragma once

#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

struct scenario;

[[nodiscard]] bool is_managed_kind(const std::string& kind);
[[nodiscard]] std::unique_ptr<workload> make_managed_workload(const workload_settings& settings);
void add_managed_scenarios(std::vector<scenario>& table);

}  // namespace tranca::faults_test
