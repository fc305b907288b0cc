#pragma once

#include <tranca/detail/util/durations.hpp>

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

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
