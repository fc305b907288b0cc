// What a history must not show.
//
//     for (const auto& each : check(all, {.lateness = 500ms, .idle = 300ms})) std::cout << each << '\n';
//
//   C1  Two hold a lock at the same time, unless both read.
//   C2  More permits are held than the limit, or one number twice.
//   C3  A fence is not larger than all that were known when it was asked for.
//   C4  A fence is far ahead of the wall clock.
//   C5  The fenced register: an update is lost, a late holder was accepted, or the holder refused.
//   C6  A wait returned late, or something stayed free while somebody waited for it.
//   C7  A release, an extension or a guard said that it holds although somebody else was granted it.
//   C8  A lock, or a key without a ttl, is left when all is over.
//   C9  No order of the operations explains the replies. A search, on histories of few attempts.
//
// With rules::promises, a sick participant must harm only itself:
//
//   P1  A healthy holder lost its lease before its options end it.
//   P2  lost() was requested late.
//   P3  A server shows a lock as taken for more than two ttls, while its owner has no guard.
//   P4  A healthy waiter got an error, or waited longer than for the holders before it and two ttls for each sick rival.
//   P5  One script ran too many commands.
//
// An unknown outcome is read in the library's favour. checker_test.cpp has a violation of each kind.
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

/// The bounds of P1 to P5. The checkers add the time in which the machine stood still.
struct promise_limits {
    milliseconds ttl{900};                // the longest that a client uses
    milliseconds time_limit{250};         // the shortest that a client has for a reply
    milliseconds loss_report{400};        // from the end of a lease to its lost()
    milliseconds delay{1'000};            // of a waiter, by hand-overs and by the overtaking that the library allows
    milliseconds recovery{700};           // after a sickness or an outage, to connect and to ask again
    std::int64_t script_commands{1'500};  // in one script
};

/// What a history is judged by.
struct rules {
    std::int64_t limit{1};            // permits of a semaphore
    milliseconds lateness{500};       // how long after the end of its wait an acquire may return
    milliseconds idle{500};           // how long something may stay free while somebody waits for it
    milliseconds ahead{1'000};        // how far a fence may be ahead of the wall clock
    bool exclusion_may_break{false};  // the fault takes the lock from its holder, whom the register may then refuse
    bool search{false};               // C9, for histories in which no lease ends
    bool resends{false};              // replies get lost: a request sent again finds what the first one did
    std::optional<promise_limits> promises{};
};

struct violation {
    std::string checker;
    std::string lock;
    instant time;
    std::string text;

    friend std::ostream& operator<<(std::ostream& out, const violation& what);
};

using violations = std::vector<violation>;

/// What all checkers find, or the one that is named.
[[nodiscard]] violations check(const history& all, const rules& by, std::string_view only = {});

/// Returns the checkers that the rules enable, but that cannot fail because the history has nothing for them to check.
[[nodiscard]] std::vector<std::string> checkers_without_input(const history& all, const rules& by);

/// How much a history contains.
struct totals {
    std::size_t grants{0};
    std::size_t faults{0};
    std::int64_t idle_us{0};     // the longest time that something was free while somebody waited for it
    std::int64_t stalled_ms{0};  // the time in which the machine or a server stood still
};

[[nodiscard]] totals totals_of(const history& all, const rules& by);

}  // namespace tranca::faults_test
