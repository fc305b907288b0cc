#pragma once

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Enables exit detection. A class whose destructor uses may_be_destroyed_by_exit() calls this in its constructor.
void watch_for_exit() noexcept;

/// Enables exit detection on the thread that loads the program, in case only other threads create a `User`.
template <class User>
inline const bool is_loading_thread_watched = (watch_for_exit(), true);

/// Returns whether exit() may be what is destroying the object, because the object has static storage duration or the
/// main thread has begun to exit. Windows detects only static storage, and a fully static executable only the exit of
/// the main thread. The call may take the lock of the dynamic loader.
[[nodiscard]] bool may_be_destroyed_by_exit(const void* object) noexcept;

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/system/exit_detection.ipp>
#endif
