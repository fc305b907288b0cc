#pragma once

// The names of the keys that accompany a lock, and share its hash slot in a Cluster.

#include <string>
#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns the part of a key that Redis Cluster hashes: whatever is between the first '{' and the next '}', or the
/// whole key if that is missing or empty. See "Hash tags" in the Redis Cluster specification.
[[nodiscard]] inline std::string_view hash_tag(std::string_view key_bytes) noexcept {
    const auto open = key_bytes.find('{');
    if (open == std::string_view::npos) return key_bytes;
    const auto close = key_bytes.find('}', open + 1);
    if (close == std::string_view::npos || close == open + 1) return key_bytes;
    return key_bytes.substr(open + 1, close - open - 1);
}

/// Returns whether a key has braces that form no hash tag, so that its helper keys may fall into another hash slot.
[[nodiscard]] inline bool has_stray_braces(std::string_view key) noexcept {
    return key.find_first_of("{}") != std::string_view::npos && hash_tag(key).size() == key.size();
}

/// Returns an auxiliary key of a primitive, such as lock:a:{lock:a}:fences or lock:{shop}:7:{shop}:fences. It is unique
/// to the main key, has the same hash slot, and starts with the main key so that one ACL pattern covers both.
[[nodiscard]] inline std::string helper_key(std::string_view main_key, std::string_view role) {
    return std::string{main_key}.append(":{").append(hash_tag(main_key)).append("}:").append(role);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
