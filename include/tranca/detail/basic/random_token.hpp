#pragma once

#include <array>
#include <string>

#include <tranca/detail/common/strings.hpp>
#include <tranca/detail/system/host.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace v2_1 {
namespace detail {

/// Returns 128 random bits as hexadecimal digits. It keeps no state, so a forked child never repeats its parent.
[[nodiscard]] inline std::string random_token() {
    std::array<unsigned char, 16> bytes{};
    if (const auto failure = os::fill_random(bytes.data(), bytes.size()))
        throw error(errc::no_resources, "cannot generate an owner token: " + failure.message());
    std::string digits;
    digits.reserve(2 * bytes.size());
    for (const auto byte : bytes)
        append_hex(digits, byte);
    return digits;
}

}  // namespace detail
}  // namespace v2_1
}  // namespace tranca
