#pragma once

// Builds and validates the names of Redis keys.

#include <fmt/format.h>

#include <tranca/detail/protocol/helper_key.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/error.hpp>
#include <tranca/managed/detail/util/exceptions.hpp>
#include <tranca/managed/endpoint.hpp>
#include <tranca/managed/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns the key `prefix` + `name`. Throws errc::invalid_argument for an empty name, even with a prefix.
[[nodiscard]] key prefixed_key(std::string_view prefix, std::string_view name);

/// Throws errc::invalid_argument if `name` has braces that do not form a hash tag, because its helper keys could then
/// fall into different hash slots.
void require_proper_hash_tag(std::string_view name);

/// Like prefixed_key(), for a primitive that has helper keys. Also rejects a malformed hash tag, and a name that could
/// collide with another lock's helper key.
[[nodiscard]] key main_key_for(std::string_view prefix, std::string_view name);

/// Returns whether a key has the form of a helper_key().
[[nodiscard]] bool is_helper_key(std::string_view key_bytes);

/// Formats an address for messages, as in "n1:6379" or "[::1]:6379".
[[nodiscard]] std::string printable(const endpoint::address& server);
using tranca::detail::printable;

}  // namespace tranca::inline TRANCA_ABI::managed::detail
