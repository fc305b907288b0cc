#pragma once

// Builds and validates the names of Redis keys.

#include <fmt/format.h>

#include <tranca/command.hpp>
#include <tranca/detail/common/strings.hpp>
#include <tranca/detail/util/exceptions.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/endpoint.hpp>
#include <tranca/error.hpp>

namespace tranca::inline v2::detail {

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

}  // namespace tranca::inline v2::detail
