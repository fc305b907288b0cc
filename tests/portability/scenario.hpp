// What the scenarios of the core and those of the managed locks share. They depend only on the library.
#pragma once

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <string>
#include <thread>

#define REQUIRE(...) portability::require(static_cast<bool>(__VA_ARGS__), #__VA_ARGS__, __LINE__)

namespace portability {

using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;
using scenario_table = std::map<std::string, void (*)()>;

inline constexpr auto generous_timeout = 20s;

// With this TTL nothing expires during a scenario, and a managed waiter retries only after 3 s.
inline constexpr auto long_ttl = 60s;

inline std::string url;

[[nodiscard]] scenario_table managed_scenarios();

inline void require(bool holds, const char* condition, int line) {
    if (holds) return;
    std::cerr << "line " << line << ": " << condition << std::endl;
    std::_Exit(1);  // other threads may be blocked forever
}

bool eventually(const auto& condition) {
    for (const auto deadline = steady::now() + generous_timeout; !condition(); std::this_thread::sleep_for(2ms))
        if (steady::now() > deadline) return false;
    return true;
}

}  // namespace portability
