#pragma once

/// @file
/// The outcome of releasing a lock.

#include <tranca/detail/util/require_cxx17.hpp>

#include <iosfwd>
#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

enum class release_result {
    released,  ///< The lock was still held and is now free.
    expired,   ///< The lease had ended before the release.
    taken,     ///< The key belongs to another owner, and was left alone.
    unknown,   ///< Redis did not confirm the release.
    not_held,  ///< The guard is empty, was already released, or belongs to the parent process.
};

/// Returns the name of the enumerator, such as "released".
[[nodiscard]] constexpr std::string_view to_string(release_result result) noexcept {
    switch (result) {
    case release_result::released: return "released";
    case release_result::expired: return "expired";
    case release_result::taken: return "taken";
    case release_result::not_held: return "not_held";
    case release_result::unknown: break;
    }
    return "unknown";
}

/// Writes the result of to_string() to a stream.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream, release_result result) {
    return stream << to_string(result);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
