// Checkers search a history for violations of the library's guarantees. tests/verify/README.md describes each one.
//
//     for (const auto& each : check(all, {.lateness = 500ms, .idle = 300ms})) std::cout << each << '\n';
//
// An operation with an unknown outcome is interpreted in the library's favor. checker_test.cpp has an example of every
// kind of violation.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "verify/faults/history.hpp"

namespace tranca::faults_test {

using std::chrono::milliseconds;

/// The parameters that a history is checked against.
struct rules {
    std::int64_t limit{1};                      // permits of a semaphore
    milliseconds lateness{500};                 // how long after the end of its wait an acquire may return
    milliseconds idle{500};                     // how long a lock may stay free while a client waits
    milliseconds ahead{1'000};                  // how far a fencing token may be ahead of the wall clock
    bool exclusion_may_break{false};            // the fault destroys locks, so the register may reject a holder
    bool search{false};                         // check linearizability; requires that no lease expires
    bool resends{false};                        // replies can be lost, so a request may be executed twice
    std::optional<milliseconds> overtaking{};   // for a fair lock: how much later a request may be and still win
    std::optional<milliseconds> stale_route{};  // how long after a failover a client may still use the old master
    std::optional<milliseconds> gap{};          // how long a lock may go unused; also forbids lost leases
    bool errors_must_be_in_doubt{false};        // only a request that was under way may fail
};

struct violation {
    std::string checker;
    std::string lock;
    instant time;
    std::string text;

    friend std::ostream& operator<<(std::ostream& out, const violation& what);
};

using violations = std::vector<violation>;

/// Returns the violations found by all checkers, or by the one named `only`.
[[nodiscard]] violations check(const history& all, const rules& by, std::string_view only = {});

/// Returns the checkers that the rules enable, but that cannot fail because the history has nothing for them to check.
[[nodiscard]] std::vector<std::string> checkers_without_input(const history& all, const rules& by);

/// Statistics of a history.
struct totals {
    std::size_t grants{0};
    std::size_t faults{0};
    std::int64_t idle_us{0};     // the longest time that a lock was free while a client waited
    std::int64_t stalled_ms{0};  // the time in which the machine stalled
};

/// Returns what callers have noticed, as a line of text: overlaps, lost leases and commits, errors and the longest gap.
[[nodiscard]] std::string describe_service(const history& all, const rules& by, const violations& found);

[[nodiscard]] totals totals_of(const history& all, const rules& by);

}  // namespace tranca::faults_test
