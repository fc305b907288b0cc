// What the fuzz targets share: a rule that does not hold ends the program, with what is wrong.
//
//     require(hash_slot(helper) == hash_slot(main), "a helper key lies in another slot");
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include <tranca/error.hpp>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace tranca::fuzz {

inline void require(bool holds, const char* what) {
    if (holds) return;
    std::fprintf(stderr, "a rule is broken: %s\n", what);
    std::abort();
}

[[nodiscard]] inline std::string_view text_of(const std::uint8_t* data, std::size_t size) {
    return {reinterpret_cast<const char*>(data), size};
}

/// What `body` threw may be one of these, and nothing else.
template <class Body>
bool succeeds(Body&& body, std::same_as<errc> auto... expected) {
    try {
        body();
        return true;
    } catch (const error& failure) {
        const bool is_expected = ((failure.reason() == expected) || ...);
        if (!is_expected) std::fprintf(stderr, "threw: %s\n", failure.what());
        require(is_expected, "a failure is of no kind that its header names");
        return false;
    }
}

}  // namespace tranca::fuzz
