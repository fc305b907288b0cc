#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include <tranca/detail/system/host.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

inline constexpr std::size_t token_digits = 32;

/// Returns 128 random bits as hexadecimal digits. The bits come from the operating system on each call, so a forked
/// child never generates the same tokens as its parent.
[[nodiscard]] inline std::string random_token() {
    std::array<unsigned char, token_digits / 2> bytes{};
    if (const auto failure = os::fill_random(bytes.data(), bytes.size()))
        throw error(errc::no_resources, "cannot generate an owner token: " + failure.message());
    std::string digits;
    digits.reserve(token_digits);
    for (const auto byte : bytes)
        append_hex(digits, byte);
    return digits;
}

/// Returns "<random token>@<host>:<pid>", from which an operator can identify a holder.
[[nodiscard]] inline std::string labeled_token() { return random_token() + '@' + os::process_label(); }

/// Replaces each run of 32 or more hexadecimal digits with "...", so that the text of an event reveals no owner token.
[[nodiscard]] inline std::string without_tokens(std::string_view text) {
    std::string result;
    while (!text.empty()) {
        const auto digits = (std::min)(text.find_first_not_of("0123456789abcdef"), text.size());
        const auto piece = text.substr(0, std::max<std::size_t>(digits, 1));
        result += digits < token_digits ? piece : "...";
        text.remove_prefix(piece.size());
    }
    return result;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
