#pragma once

/// @file
/// Lets fmt and spdlog format an event, an event::kind, a holder_info, a release_result, an errc or an error, with the
/// format specifiers of a string. This header is optional, and the only one that needs fmt.

#include <tranca/detail/util/require_cxx17.hpp>

#include <string_view>

#ifndef FMT_FORMAT_H_  // spdlog may already have included its bundled copy.
#include <fmt/format.h>
#endif

#include <tranca/acquirable.hpp>
#include <tranca/error.hpp>
#include <tranca/event.hpp>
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

// These three print as operator<< does. They are partial specializations, so that an application can keep its own.

template <class Char>
struct fmt::formatter<tranca::event::kind, Char> : formatter<std::string_view> {
    template <class Context>
    auto format(tranca::event::kind type, Context& context) const {
        return formatter<std::string_view>::format(tranca::to_string(type), context);
    }
};

template <class Char>
struct fmt::formatter<tranca::event, Char> : formatter<std::string_view> {
    template <class Context>
    auto format(const tranca::event& e, Context& context) const {
        return formatter<std::string_view>::format(tranca::detail::describe(e), context);
    }
};

template <class Char>
struct fmt::formatter<tranca::acquirable::holder_info, Char> : formatter<std::string_view> {
    template <class Context>
    auto format(const tranca::acquirable::holder_info& holder, Context& context) const {
        return formatter<std::string_view>::format(tranca::detail::describe(holder), context);
    }
};

/// @endcond
