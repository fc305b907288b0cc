#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Removes and returns the prefix before the first delimiter in `ends`, or the whole string if it has no delimiter.
[[nodiscard]] inline std::string_view take_until(std::string_view& text, std::string_view ends) {
    const auto taken = text.substr(0, text.find_first_of(ends));
    text.remove_prefix(taken.size());
    return taken;
}

/// Like take_until(), but also removes the delimiter.
[[nodiscard]] inline std::string_view take_item(std::string_view& text, std::string_view ends) {
    const auto taken = take_until(text, ends);
    if (!text.empty()) text.remove_prefix(1);
    return taken;
}

/// Parses an integer. Returns nullopt unless the whole string is a valid Number.
template <class Number>
[[nodiscard]] std::optional<Number> parse_integer(std::string_view text) {
    Number value{};
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (failure != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
