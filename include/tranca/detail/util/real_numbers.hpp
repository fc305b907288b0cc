#pragma once

// Converts between floating-point numbers and the decimal strings of Redis, whatever the locale.

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#ifndef __cpp_lib_to_chars
#include <iomanip>
#include <locale>
#include <sstream>
#endif

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

enum class real_kind { finite, positive_infinity, negative_infinity, not_a_number };

/// Classifies a number by its IEEE 754 bits, because -ffast-math makes std::isnan() and std::isinf() always false.
[[nodiscard]] inline real_kind classify_real(long double value) noexcept {
    constexpr std::uint64_t sign = std::uint64_t{1} << 63;
    constexpr std::uint64_t infinity = std::uint64_t{0x7ff} << 52;

    // The layout of a long double varies, so the bits of a double are inspected instead. A direct cast could overflow,
    // but the fraction from frexp() always fits, and is infinite or NaN exactly if the value is.
    const volatile long double hidden_from_optimizer = value;
    int exponent = 0;
    const volatile auto stored_fraction = static_cast<double>(std::frexp(hidden_from_optimizer, &exponent));
    const double fraction = stored_fraction;
    std::uint64_t bits = 0;
    static_assert(sizeof bits == sizeof fraction);
    std::memcpy(&bits, &fraction, sizeof bits);

    if (bits == infinity) return real_kind::positive_infinity;
    if (bits == (sign | infinity)) return real_kind::negative_infinity;
    return (bits & ~sign) > infinity ? real_kind::not_a_number : real_kind::finite;
}

#ifdef __cpp_lib_to_chars

template <class Real>
[[nodiscard]] std::optional<Real> parse_finite(std::string_view text) {
    Real value{};
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (failure != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

template <class Real>
[[nodiscard]] std::string format_finite(Real value) {
    using limits = std::numeric_limits<Real>;
    std::string text(limits::max_exponent10 + 3 * limits::max_digits10, '\0');  // Enough for a subnormal number.
    const auto written = std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::fixed);
    text.resize(static_cast<std::size_t>(written.ptr - text.data()));
    return text;
}

#else  // libc++ lacks floating-point from_chars, and on older Apple systems to_chars as well.

template <class Real>
[[nodiscard]] std::optional<Real> parse_finite(std::string_view text) {
    std::istringstream stream{std::string{text}};
    stream.imbue(std::locale::classic());
    Real value{};
    stream >> value;
    const bool is_in_range = !stream.fail() || std::fpclassify(value) == FP_SUBNORMAL;
    if (!is_in_range || !stream.eof()) return std::nullopt;
    return value;
}

// Adds one significant digit at a time, until the string reads back exactly.
template <class Real>
[[nodiscard]] std::string format_finite(Real value) {
    const int fewest_decimals = (std::max)(-static_cast<int>(std::ceil(std::log10(std::abs(value)))), 0);
    const int most_decimals = fewest_decimals + std::numeric_limits<Real>::max_digits10 + 1;
    for (int decimals = fewest_decimals;; ++decimals) {
        std::ostringstream stream;
        stream.imbue(std::locale::classic());
        stream << std::fixed << std::setprecision(decimals) << value;
        if (decimals == most_decimals || parse_finite<Real>(stream.str()) == value) return stream.str();
    }
}

#endif

/// Returns nothing unless the whole string is a decimal number in the range of a double, or an infinity.
[[nodiscard]] inline std::optional<double> parse_real(std::string_view text) {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    if (text == "inf" || text == "+inf") return infinity;
    if (text == "-inf") return -infinity;
    if (text.find_first_not_of("0123456789.eE+-") != std::string_view::npos) return std::nullopt;
    // Reject a leading plus sign here, because from_chars() rejects it but the stream-based fallback would not.
    if (!text.empty() && text.front() == '+') return std::nullopt;
    return parse_finite<double>(text);
}

/// Returns the shortest string without an exponent that reads back exactly, so that INCRBY accepts a whole number.
template <class Real>
[[nodiscard]] std::string format_real(Real value) {
    const auto kind = classify_real(static_cast<long double>(value));
    if (kind == real_kind::not_a_number)
        throw error(errc::invalid_argument, "an argument of a command is not a number (NaN)");
    if (kind == real_kind::positive_infinity) return "inf";
    if (kind == real_kind::negative_infinity) return "-inf";
    if (std::fpclassify(value) == FP_ZERO) return "0";  // INCRBY would reject "-0".
    return format_finite(value);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
