#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <functional>
#include <string_view>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Combines several integers into one hash.
[[nodiscard]] std::size_t hash_of(std::integral auto... numbers) noexcept {
    const std::array words{static_cast<std::uint64_t>(numbers)...};
    return std::hash<std::string_view>{}({reinterpret_cast<const char*>(words.data()), sizeof words});
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
