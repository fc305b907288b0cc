#pragma once

/// @file
/// The commands that an application sends to Redis through tranca.

#include <tranca/detail/util/require_cxx17.hpp>

#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// One word of a command. Constructors with two parameters are left out on purpose, because they would take the
/// literals in `{"INCR", "visits"}` for a pair of iterators.
struct argument : std::string {
    argument(std::string text) noexcept : std::string(std::move(text)) {}
    argument(std::string_view text) : std::string(text) {}
    argument(std::nullptr_t) = delete;

    argument(const char* text);

    // For other string classes, such as std::pmr::string.
    template <
        class String,
        std::enable_if_t<std::is_class_v<String> && std::is_convertible_v<const String&, std::string_view>, short> = 0>
    argument(const String& text) : argument(std::string_view{text}) {}

    // A bool or char could be meant as a number or as text, so neither is accepted.
    template <class Integer, std::enable_if_t<std::is_integral_v<Integer> && !std::is_same_v<Integer, bool> &&
                                                  !std::is_same_v<Integer, char>,
                                              int> = 0>
    argument(Integer number) : std::string(std::to_string(number)) {}

    // Unlike plain overloads, a template does not let those types or an enum in through a conversion.
    template <class Real, std::enable_if_t<std::is_floating_point_v<Real>, long> = 0>
    argument(Real number) : std::string(text_of(number)) {}

private:
    static std::string text_of(float number);
    static std::string text_of(double number);
    static std::string text_of(long double number);
};

template <class... Words>
using if_words = std::enable_if_t<(sizeof...(Words) > 0) && (std::is_convertible_v<const Words&, argument> && ...)>;

template <class Iterator, class Element>
using if_iterator_over = std::enable_if_t<std::is_convertible_v<decltype(*std::declval<Iterator>()), Element>>;

template <class Range, class Element>
using if_range_of = if_iterator_over<decltype(std::begin(std::declval<const Range&>())), Element>;

}  // namespace detail

/// One Redis command, as a vector of binary-safe strings that begins with its name. It owns copies of them, so it may
/// outlive the expressions that it was built from.
///
/// An element can be given as a string or a number. A floating-point number is sent in the shortest form without an
/// exponent that reads back exactly, such as 9.99 or 100000, whatever the locale.
class arguments : public std::vector<detail::argument> {
public:
    /// Creates an empty command, to be filled with push_back().
    arguments() = default;

    /// Copies a braced list, such as `{"INCRBY", key, 5}`.
    /// @throws error with errc::invalid_argument for a null pointer or NaN.
    arguments(std::initializer_list<detail::argument> words);

    /// Copies the strings from `first` to `last`.
    template <class Iterator, class = detail::if_iterator_over<Iterator, std::string_view>>
    arguments(Iterator first, Iterator last) : vector(first, last) {}

    /// Copies a container of strings.
    template <class Range, class = detail::if_range_of<Range, std::string_view>>
    arguments(const Range& words) : arguments(std::begin(words), std::end(words)) {}
};

/// Several Redis commands, for transaction() and commit().
///
/// @code
/// tranca::command_list writes;
/// for (const std::string item : {"desk", "lamp"}) writes.push_back({"SET", "stock:" + item, 5});
/// tranca::px_lock{connection, "stock"}.acquire().commit(writes);
/// @endcode
class command_list : public std::vector<arguments> {
public:
    /// Creates an empty list, to be filled with push_back().
    command_list() = default;

    /// Copies a braced list in which each command has its own braces, such as `{{"INCR", a}, {"DEL", b}}`.
    command_list(std::initializer_list<arguments> commands);

    /// Copies a container of commands, such as a `std::vector<std::vector<std::string>>`.
    template <class Range, class = detail::if_range_of<Range, arguments>>
    command_list(const Range& commands) : vector(std::begin(commands), std::end(commands)) {}
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/arguments.ipp>
#endif
