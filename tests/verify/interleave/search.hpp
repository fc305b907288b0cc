// Runs a scenario in all orders of its steps, or in some that are drawn at random.
//
//     const auto result = explore(server, two);           // exhausted, schedules, flaw
//     const auto some = sample(server, big, 1'000);    // TRANCA_TEST_SEED draws the same ones again
//
// Prints a line about each search, and the shortest schedule that has a flaw.
// TRANCA_INTERLEAVE_FACTOR=10 searches ten times as far. TRANCA_INTERLEAVE_REPLAY="A B A~" runs that one schedule
// instead and draws it, together with --gtest_filter.
#pragma once

#include "verify/interleave/scheduler.hpp"

namespace tranca::interleave {

struct search_result {
    std::uint64_t schedules = 0;
    bool exhausted = false;
    std::optional<std::string> flaw{};
    std::string schedule{};  // the shortest one with a flaw
    std::string picture{};
};

// At most `most` schedules. After a flaw it searches as far again for a shorter schedule.
[[nodiscard]] search_result explore(testing::redis_server& server, const scenario& setup, std::uint64_t most = 5'000);
[[nodiscard]] search_result sample(testing::redis_server& server, const scenario& setup, std::uint64_t count);

// One schedule as it was written, as far as its choices are possible; then the first choice until it ends.
[[nodiscard]] outcome replay(testing::redis_server& server, const scenario& setup, const std::string& schedule);

}  // namespace tranca::interleave
