#pragma once

// Reads the optional parts of a reply. An error, or a value of another type, counts as empty.

#include <cstddef>
#include <string_view>

#include <tranca/managed/detail/protocol/reply.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

[[nodiscard]] inline std::string_view text_or_empty(const reply_view& received) {
    return received.type() == reply_view::kind::text ? received.text() : std::string_view{};
}

[[nodiscard]] inline std::size_t size_or_zero(const reply_view& received) {
    return received.type() == reply_view::kind::array ? received.size() : 0;
}

/// Returns the value of `name` in an array of alternating names and values, or "" if there is none.
[[nodiscard]] inline std::string_view field_of(const reply_view& fields, std::string_view name) {
    for (std::size_t i = 0; i + 1 < size_or_zero(fields); i += 2)
        if (text_or_empty(fields[i]) == name) return text_or_empty(fields[i + 1]);
    return {};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
