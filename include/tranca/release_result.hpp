#pragma once

/// @file
/// The outcome of releasing a lock.

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// The outcome of releasing a guard, in both tiers.
enum class release_result {
    released,  ///< The lock was still held and is now free, unless other guards of a recursive_mutex remain.
    expired,   ///< The lease had ended before the release.
    taken,     ///< The key belongs to another owner, and was left alone.
    unknown,   ///< Redis did not confirm the release. The client tier retries it in the background.
    not_held,  ///< The guard is empty, was already released, or belongs to the parent process.
};

}  // namespace TRANCA_ABI
}  // namespace tranca
