#pragma once

// The version of the library. CHANGELOG.md lists the changes between versions.
//
//     #if TRANCA_VERSION >= 10200       // 1.2.0 or later
//
// All names are in the inline namespace tranca::v2. Do not declare them yourself.

#include <tranca/detail/common/require_cxx17.hpp>
#include <tranca/detail/system/visibility.hpp>

#define TRANCA_VERSION_MAJOR 2
#define TRANCA_VERSION_MINOR 0
#define TRANCA_VERSION_PATCH 0

/// The version as one number: major * 10000 + minor * 100 + patch.
#define TRANCA_VERSION (TRANCA_VERSION_MAJOR * 10000 + TRANCA_VERSION_MINOR * 100 + TRANCA_VERSION_PATCH)

namespace tranca {
inline namespace v2 {
namespace detail {

// The one friend of the public classes; see detail/util/internals.hpp.
struct internals;

}  // namespace detail
}  // namespace v2
}  // namespace tranca
