#pragma once

#include <tranca/detail/util/durations.hpp>

#include <tranca/detail/util/real_numbers.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void reject_duration(milliseconds value, std::string_view option, const std::string& rule) {
    throw error(errc::invalid_argument, std::string{option} + " (" + std::to_string(value.count()) + " ms) " + rule);
}

TRANCA_INLINE void require_not_negative(milliseconds value, std::string_view option) {
    if (value < milliseconds::zero()) reject_duration(value, option, "must not be negative");
}

TRANCA_INLINE void require_positive(milliseconds value, std::string_view option) {
    if (value <= milliseconds::zero()) reject_duration(value, option, "must be longer than 0 ms");
    if (value > longest_duration)
        reject_duration(value, option,
                        "must not be longer than " + std::to_string(longest_duration.count()) + " ms (100 years)");
}

TRANCA_INLINE std::optional<milliseconds> saturate_infinity(long double count) {
    const auto kind = classify_real(count);
    if (kind == real_kind::not_a_number) throw error(errc::invalid_argument, "a duration is not a number");
    if (kind == real_kind::finite) return std::nullopt;
    return kind == real_kind::positive_infinity ? (milliseconds::max)() : (milliseconds::min)();
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
