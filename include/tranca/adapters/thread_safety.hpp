#pragma once

/// @file
/// An option that pool_adapter() and function_adapter() share.

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Tells an adapter whether the application's pool or client may be used by several threads at once. An adapter never
/// serializes its calls, so do not share a single-threaded one among your own threads.
enum class thread_safety {
    single_threaded,  ///< A renewing_guard is rejected, because its thread would collide with the application's.
    thread_safe,      ///< Any thread may make a request at any time.
};

}  // namespace TRANCA_ABI
}  // namespace tranca
