// Assertions for the fuzz targets. A failed assertion aborts the program, which makes libFuzzer save the input.
//
//     require(hash_slot(helper) == hash_slot(main), "a helper key is in a different hash slot");
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include <tranca/error.hpp>
#include <tranca/managed/detail/config.hpp>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace tranca::fuzz {

using namespace managed;
using namespace managed::detail;

inline void require(bool holds, const char* what) {
    if (holds) return;
    std::fprintf(stderr, "assertion failed: %s\n", what);
    std::abort();
}

[[nodiscard]] inline std::string_view text_of(const std::uint8_t* data, std::size_t size) {
    return {reinterpret_cast<const char*>(data), size};
}

/// Runs `body`, and returns false if it throws an error with one of the expected codes. Aborts on any other code.
template <class Body>
bool succeeds(Body&& body, std::same_as<errc> auto... expected) {
    try {
        body();
        return true;
    } catch (const error& failure) {
        const bool is_expected = ((failure.reason() == expected) || ...);
        if (!is_expected) std::fprintf(stderr, "threw: %s\n", failure.what());
        require(is_expected, "unexpected error code");
        return false;
    }
}

}  // namespace tranca::fuzz
