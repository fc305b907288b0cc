#pragma once

#ifndef _WIN32
#include <pthread.h>
#endif

#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Returns process_id() without a system call, because the basic tier checks for fork() five times per lock.
[[nodiscard]] inline int cached_process_id() noexcept {
#ifdef _WIN32
    return process_id();
#else
    static int cached = process_id();
    static const bool is_updated_by_fork = ::pthread_atfork(nullptr, nullptr, [] { cached = process_id(); }) == 0;
    return is_updated_by_fork ? cached : process_id();
#endif
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
