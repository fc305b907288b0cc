// A scenario combines a workload, the faults to inject and the result expected from the checkers.
//
// Most scenarios are randomized and must be free of violations. The controls follow a script that forces a violation,
// which shows that the checkers can detect it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "verify/faults/checker.hpp"
#include "verify/faults/environment.hpp"

namespace tranca::faults_test {

struct scenario {
    std::string name;
    std::vector<std::string> faults{};
    rules by{};
    std::vector<std::string> must_violate{};          // each of these checkers must report a violation
    std::vector<std::string> may_violate{};           // these checkers are allowed to report one
    milliseconds time{1'500};                         // how long random faults are injected
    milliseconds pause{60};                           // the longest pause between two faults
    milliseconds cool_down{0};                        // after the last fault, so that a dead client's lease can expire
    std::function<void(test_environment&)> script{};  // replaces the random faults, as in a control
    environment_settings environment{};
    std::function<bool()> is_supported{};  // if this returns false, the scenario is skipped
};

[[nodiscard]] const std::vector<scenario>& scenarios();

}  // namespace tranca::faults_test
