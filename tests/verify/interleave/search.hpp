// Runs all schedules of a scenario, or a random sample of them.
//
//     const auto result = explore(server, two);           // exhausted, schedules, violation
//     const auto some = sample(server, big, 1'000);    // TRANCA_TEST_SEED makes the sample repeatable
//
// Each search prints a summary and the shortest schedule with a violation. TRANCA_INTERLEAVE_FACTOR=10 allows ten times
// as many schedules, and TRANCA_INTERLEAVE_REPLAY="A B A~" runs and draws only that schedule.
#pragma once

#include "verify/interleave/scheduler.hpp"

namespace tranca::interleave {

struct search_result {
    std::uint64_t schedules = 0;
    bool exhausted = false;
    std::optional<std::string> violation{};
    std::string schedule{};  // the shortest one with a violation
    std::string picture{};
};

// After the first violation, a search runs as many schedules again to look for a shorter example. A violation that does
// not reproduce ends the search and is reported as such.
[[nodiscard]] search_result explore(testing::redis_server& server, const scenario& setup,
                                    std::uint64_t max_schedules = 5'000);
[[nodiscard]] search_result sample(testing::redis_server& server, const scenario& setup, std::uint64_t count);

// Runs the given schedule. Where it has ended or names an impossible event, the first possible choice is taken.
[[nodiscard]] outcome replay(testing::redis_server& server, const scenario& setup, const std::string& schedule);

}  // namespace tranca::interleave
