// What the fault programme runs: each cell is a workload, the faults that it meets, and what the checkers must find.
//
// Some cells must produce a violation, to show that the checkers work. Either the clients make a mistake, or the fault
// takes the lock from its holder. No lock with a ttl survives that; then nothing but exclusion may break, and the
// fences must hold.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "verify/faults/arena.hpp"
#include "verify/faults/checker.hpp"

namespace tranca::faults_test {

struct cell {
    std::string name;
    std::vector<std::string> faults{};
    rules by{};
    std::vector<std::string> breaks{};     // each of these checkers must report a violation
    std::vector<std::string> may_break{};  // these may find something, too
    milliseconds warm_up{0};               // before the faults
    milliseconds time{1'500};              // for which faults are injected
    milliseconds pause{60};                // between two of them, at most
    milliseconds calm{0};                  // after the last one: a dead client may have held the lock for its ttl
    std::function<void(faults_test::arena&)> script{};  // a control runs this instead of random clients and faults
    arena_settings arena{};
};

[[nodiscard]] const std::vector<cell>& cells();

}  // namespace tranca::faults_test
