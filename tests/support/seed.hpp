// Provides the seed for randomized tests, which should use it instead of std::random_device. Each test binary prints
// the seed on startup, and setting TRANCA_TEST_SEED to that value reproduces the run.
//
//     std::mt19937_64 random{seed("kill worker")};  // Each purpose gets an independent sequence.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>

namespace tranca::testing {

[[nodiscard]] inline std::uint64_t seed() {
    static const std::uint64_t value = [] {
        const char* const chosen = std::getenv("TRANCA_TEST_SEED");
        return chosen != nullptr ? std::strtoull(chosen, nullptr, 10) : std::random_device{}();
    }();
    return value;
}

[[nodiscard]] inline std::uint64_t seed(std::string_view purpose) {
    std::uint64_t mixed = seed() ^ 0xcbf29ce484222325U;  // FNV-1a, because std::hash differs between platforms.
    for (const char c : purpose)
        mixed = (mixed ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
    return mixed;
}

}  // namespace tranca::testing
