#pragma once

#include <tranca/detail/system/exit_detection.hpp>

#ifdef _WIN32
#include <winsock2.h>  // This includes <windows.h>, and must come first.
#else
#include <dlfcn.h>
#endif
#ifdef __linux__
#include <sys/syscall.h>
#include <unistd.h>
#endif

#include <atomic>
#include <cstdlib>
#include <thread>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

#ifdef _WIN32

TRANCA_INLINE void watch_for_exit() noexcept {}

// An address inside a loaded module has static storage.
TRANCA_INLINE bool may_be_destroyed_by_exit(const void* object) noexcept {
    void* module = nullptr;
    return ::RtlPcToFileHeader(const_cast<void*>(object), &module) != nullptr;
}

#else

// On platforms other than Linux, the thread that loaded the library is assumed to be the main thread.
#ifdef __linux__
inline bool is_main_thread() noexcept { return ::syscall(SYS_gettid) == ::getpid(); }
#else
inline const auto loading_thread = std::this_thread::get_id();
inline bool is_main_thread() noexcept { return std::this_thread::get_id() == loading_thread; }
#endif

inline std::atomic<bool> is_exiting{false};

// exit() destroys thread_local objects first. An atexit handler that one of their destructors registers
// runs before static objects are destroyed.
struct exit_watcher {
    ~exit_watcher() {
        if (is_main_thread()) static_cast<void>(std::atexit([] { is_exiting = true; }));
    }
};

TRANCA_INLINE void watch_for_exit() noexcept { [[maybe_unused]] thread_local const exit_watcher watcher; }

// `is_exiting` is not set if a thread other than the main thread calls exit(). Static objects are recognized even then,
// because their addresses are inside a loaded module.
TRANCA_INLINE bool may_be_destroyed_by_exit(const void* object) noexcept {
    Dl_info module{};
    return is_exiting || ::dladdr(object, &module) != 0;
}

#endif

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
