// The wall-clock time of a Redis server that runs with frozen_clock.cpp preloaded.
#pragma once

#include <cstdint>

namespace tranca::interleave {

inline constexpr std::int64_t server_time_ms = 1'800'000'000'000;  // an arbitrary moment in 2027

}  // namespace tranca::interleave
