#pragma once

// Reads and prints text: URLs, replies, and the names of keys.

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <tranca/command.hpp>
#include <tranca/detail/common/strings.hpp>
#include <tranca/endpoint.hpp>
#include <tranca/error.hpp>

namespace tranca::inline v1::detail {

/// Throws errc::invalid_argument with a formatted text.
template <class... Values>
[[noreturn]] void refuse_argument(fmt::format_string<Values...> text, Values&&... values) {
    throw error(errc::invalid_argument, fmt::format(text, std::forward<Values>(values)...));
}

/// Removes and returns the text before the first character that is in `ends`; all of it if there is none.
[[nodiscard]] inline std::string_view take_until(std::string_view& text, std::string_view ends) {
    const auto taken = text.substr(0, ends.size() == 1 ? text.find(ends.front()) : text.find_first_of(ends));
    text.remove_prefix(taken.size());
    return taken;
}

/// The same, and drops the character that ended it.
[[nodiscard]] inline std::string_view take_item(std::string_view& text, std::string_view ends) {
    const auto taken = take_until(text, ends);
    text.remove_prefix(std::min<std::size_t>(1, text.size()));
    return taken;
}

/// Parses an integer. Empty unless the whole text is one.
template <class Number>
[[nodiscard]] std::optional<Number> parse_integer(std::string_view text) {
    Number value{};
    const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (failure != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return value;
}

/// `prefix` + `name` as a key. An empty name is refused even if the prefix is not. No I/O.
[[nodiscard]] key prefixed_key(std::string_view prefix, std::string_view name);

/// What Redis Cluster hashes: the part between the first '{' and the next '}' if there is something between them,
/// otherwise the whole key. Pure. Source: Redis Cluster specification, "Hash tags".
[[nodiscard]] std::string_view hash_tag(std::string_view key_bytes) noexcept;

/// Throws errc::invalid_argument if `name` has braces that form no proper hash tag: keys derived from such a name could
/// fall into different Cluster slots. For primitives that use more than one key. No I/O.
void require_proper_hash_tag(std::string_view name);

/// `prefix` + `name` as the main key of a primitive that has helper keys. Throws errc::invalid_argument for a bad name
/// or hash tag. No I/O.
[[nodiscard]] key main_key_for(std::string_view prefix, std::string_view name);

/// Another key of a primitive: lock:a:{lock:a}:queue, lock:{shop}:7:{shop}:queue. It begins with the main key, so one
/// ACL pattern covers both, and it has the same hash slot. Two main keys never share one. Pure.
[[nodiscard]] std::string helper_key(std::string_view main_key, std::string_view role);

/// Does it have the form of a helper_key()? main_key_for() refuses such a name. Pure.
[[nodiscard]] bool is_helper_key(std::string_view key_bytes);

/// For people: "n1:6379", "[::1]:6379". Pure.
[[nodiscard]] std::string printable(const endpoint::address& server);

}  // namespace tranca::inline v1::detail
