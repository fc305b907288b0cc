#pragma once

// The parameter types for the names of locks and semaphores.
//
// The standard types would accept two names in braces, and lock something else. A string takes {"alice", "bob"} for a
// pair of iterators and {"stock", id} for a pointer and a length, and a vector takes {id, "stock"} for a count and a
// value. None of these compile here.

#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

template <class Reference, class Type = std::remove_reference_t<Reference>>
inline constexpr bool is_literal = std::is_array_v<Type>&& std::is_const_v<std::remove_extent_t<Type>>;

/// The name of a primitive that takes a single name, unlike multi_lock.
struct lock_name : std::string_view {
    lock_name() = default;
    lock_name(std::nullptr_t) = delete;

    /// Treats a null pointer as an empty name, which every primitive rejects.
    lock_name(const char* name) : std::string_view(name != nullptr ? name : "") {}

    template <class String, class = std::enable_if_t<std::is_class_v<std::remove_reference_t<String>> &&
                                                     std::is_convertible_v<String, std::string_view>>>
    lock_name(String&& name) : std::string_view(view_of(std::forward<String>(name))) {}

    /// Accepts a pointer and a length as one name, as std::string_view does. Literals are excluded, because {"stock",
    /// id} is almost certainly not meant as a pointer and a length.
    template <class Data, class = std::enable_if_t<std::is_convertible_v<Data, const char*> && !is_literal<Data> &&
                                                   !std::is_null_pointer_v<std::decay_t<Data>>>>
    lock_name(Data&& data, std::size_t size) : std::string_view(data, size) {}

private:
    static std::string_view view_of(std::string_view name) noexcept { return name; }
};

/// One name in a list, where a pair of braces never means a pointer and a length.
struct listed_name {
    listed_name(std::nullptr_t) = delete;
    listed_name(const char* name) : text(lock_name{name}) {}

    template <class String,
              class = std::enable_if_t<std::is_class_v<String> && std::is_constructible_v<std::string, const String&>>>
    listed_name(const String& name) : text(name) {}

    std::string text;
};

template <class Range, class = void>
inline constexpr bool is_range_of_names = false;

template <class Range>
inline constexpr bool is_range_of_names<Range, std::void_t<decltype(std::begin(std::declval<const Range&>()))>> =
    std::is_convertible_v<decltype(*std::begin(std::declval<const Range&>())), std::string_view>;

/// Copies of the names of a multi_lock.
struct lock_names : std::vector<std::string> {
    lock_names(std::initializer_list<listed_name> names) {
        for (const auto& name : names)
            push_back(name.text);
    }

    template <class Iterator,
              class = std::enable_if_t<std::is_constructible_v<std::string, decltype(*std::declval<Iterator>())>>>
    lock_names(Iterator first, Iterator last) : vector(first, last) {}

    /// The pointer's type is deduced so that {0, 1} does not compile. Otherwise, the 0 would convert to a null pointer.
    template <class String, class = std::enable_if_t<std::is_same_v<String, std::string>>>
    lock_names(const String* first, std::size_t count) : vector(first, first + count) {}

    template <class Range,
              std::enable_if_t<is_range_of_names<Range> && !std::is_convertible_v<const Range&, vector>, int> = 0>
    lock_names(const Range& names) : vector(std::begin(names), std::end(names)) {}

    template <class Names, std::enable_if_t<std::is_convertible_v<const Names&, vector>, long> = 0>
    lock_names(const Names& names) : vector(copy_of(names)) {}

private:
    static vector copy_of(vector names) noexcept { return names; }
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
