#pragma once

#include <csignal>
#include <memory>
#include <thread>
#include <utility>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Starts a thread that blocks all signals except those of a crash, so that they keep going to the application's own
/// threads. Throws std::system_error.
template <class Work>
[[nodiscard]] std::thread start_thread_without_signals(Work work) {
#ifndef _WIN32
    sigset_t all, before;
    sigfillset(&all);
    // Blocking these would bypass the application's crash handler, so they stay as in the calling thread.
    for (const int raised_by_fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT})
        sigdelset(&all, raised_by_fault);
    pthread_sigmask(SIG_BLOCK, &all, &before);  // The new thread inherits the mask.
    const auto restore = [](sigset_t* mask) { pthread_sigmask(SIG_SETMASK, mask, nullptr); };
    const std::unique_ptr<sigset_t, decltype(restore)> at_scope_end{&before, restore};
#endif
    return std::thread{std::move(work)};
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
