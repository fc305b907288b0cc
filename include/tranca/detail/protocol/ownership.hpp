#pragma once

#include <cstdint>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What a release or extension found on the server. The values are the replies of the scripts.
enum class ownership {
    ours = 1,      ///< The owner token held the lock, so the operation has succeeded.
    absent = 0,    ///< The owner token held nothing.
    foreign = -1,  ///< Another owner has the key.
};

/// Converts the reply of a script. Throws errc::protocol if it is out of range.
[[nodiscard]] inline ownership to_ownership(std::int64_t code) {
    if (code < -1 || code > 1) throw error(errc::protocol, "expected 1, 0 or -1");
    return static_cast<ownership>(code);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
