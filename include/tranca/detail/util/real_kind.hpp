#pragma once

#include <cmath>
#include <cstdint>
#include <cstring>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

enum class real_kind { finite, positive_infinity, negative_infinity, not_a_number };

/// Classifies a number by its IEEE 754 bits, because -ffast-math makes std::isnan() and std::isinf() always false.
[[nodiscard]] inline real_kind classify_real(long double value) noexcept {
    constexpr std::uint64_t sign = std::uint64_t{1} << 63;
    constexpr std::uint64_t infinity = std::uint64_t{0x7ff} << 52;

    // The layout of a long double varies, but its fraction is in the range of a double and is of the same kind.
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

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
