#pragma once

/// @file
/// The version of the library.

#include <tranca/detail/system/visibility.hpp>
#include <tranca/detail/util/require_cxx17.hpp>

/// The major version, which changes when compatibility is broken.
#define TRANCA_VERSION_MAJOR 5
/// The minor version, which changes when features are added.
#define TRANCA_VERSION_MINOR 3
/// The patch version, which changes for bug fixes.
#define TRANCA_VERSION_PATCH 2

/// The version as one number for preprocessor conditions. For example, version 3.1.2 is 30102.
#define TRANCA_VERSION (TRANCA_VERSION_MAJOR * 10000 + TRANCA_VERSION_MINOR * 100 + TRANCA_VERSION_PATCH)

/// The name of the inline namespace, which changes with the ABI so that two versions can share a program.
#define TRANCA_ABI v5_3

/// Distributed locks and semaphores backed by Redis. All names are in a versioned inline namespace, so do not
/// forward-declare them.
namespace tranca {
inline namespace TRANCA_ABI {}
}  // namespace tranca
