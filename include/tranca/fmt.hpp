#pragma once

/// @file
/// Lets fmt format a release_result, an errc or an error, with the format specifiers of a string. This header is
/// optional, and the only one that needs fmt.

#include <tranca/detail/util/require_cxx17.hpp>

#include <string_view>

#include <fmt/format.h>

#include <tranca/error.hpp>
#include <tranca/release_result.hpp>

/// @cond INTERNAL

/// Formats a release_result as the name of its enumerator.
template <>
struct fmt::formatter<tranca::release_result> : formatter<std::string_view> {
    template <class Context>
    auto format(tranca::release_result result, Context& context) const {
        return formatter<std::string_view>::format(tranca::to_string(result), context);
    }
};

/// Formats an errc as the name of its enumerator.
template <>
struct fmt::formatter<tranca::errc> : formatter<std::string_view> {
    template <class Context>
    auto format(tranca::errc code, Context& context) const {
        return formatter<std::string_view>::format(tranca::to_string(code), context);
    }
};

/// Formats an error as its what().
template <>
struct fmt::formatter<tranca::error> : formatter<std::string_view> {
    template <class Context>
    auto format(const tranca::error& failure, Context& context) const {
        return formatter<std::string_view>::format(std::string_view{failure.what()}, context);
    }
};

template <>
struct fmt::formatter<tranca::lease_lost> : formatter<tranca::error> {};

/// @endcond
