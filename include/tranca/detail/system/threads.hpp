#pragma once

#ifdef __linux__
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>
#endif

#include <csignal>
#include <memory>
#include <thread>
#include <utility>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

// A thread inherits its priority and CPU affinity from its creator, which may be a low-priority or pinned application
// thread. That could starve lease renewal. This is a best effort, so failures are ignored.
inline void use_scheduling_of_main_thread() noexcept {
#ifdef __linux__
    const pid_t main_thread = ::getpid();
    const sched_param no_priority{};
    if (::sched_getscheduler(0) == SCHED_IDLE && ::sched_getscheduler(main_thread) != SCHED_IDLE)
        ::sched_setscheduler(0, SCHED_OTHER, &no_priority);
    const int main_nice = ::getpriority(PRIO_PROCESS, static_cast<id_t>(main_thread));
    if (main_nice < ::getpriority(PRIO_PROCESS, 0)) ::setpriority(PRIO_PROCESS, 0, main_nice);
    cpu_set_t cpus, main_cpus;
    if (::sched_getaffinity(0, sizeof cpus, &cpus) != 0) return;
    if (::sched_getaffinity(main_thread, sizeof main_cpus, &main_cpus) != 0) return;
    cpu_set_t both;
    CPU_OR(&both, &cpus, &main_cpus);
    // Set the affinity only if it changes, because a seccomp filter may forbid the call.
    if (!CPU_EQUAL(&both, &cpus)) ::sched_setaffinity(0, sizeof both, &both);
#endif
}

/// Returns the scheduling policy and the nice value that a new thread would inherit, or zeros outside Linux.
[[nodiscard]] inline std::pair<int, int> priority_of_this_thread() noexcept {
#ifdef __linux__
    return {::sched_getscheduler(0), ::getpriority(PRIO_PROCESS, 0)};
#else
    return {};
#endif
}

// On Windows, joining a thread hangs while a DLL is being unloaded. A static connection in that DLL would join its idle
// threads at exactly that time.
#ifdef _WIN32
inline constexpr bool may_keep_idle_threads = false;
#else
inline constexpr bool may_keep_idle_threads = true;
#endif

/// The signals that the thread which created this object was blocking at that time.
class signal_mask {
public:
#ifdef _WIN32
    void apply_to_this_thread() const noexcept {}
#else
    signal_mask() noexcept { pthread_sigmask(SIG_BLOCK, nullptr, &blocked_); }
    void apply_to_this_thread() const noexcept { pthread_sigmask(SIG_SETMASK, &blocked_, nullptr); }

private:
    sigset_t blocked_{};
#endif
};

/// Starts a thread that blocks all signals except those of a crash, so that signals keep going to the application's own
/// threads. The new thread calls use_scheduling_of_main_thread() before `work`. Throws std::system_error.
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
    return std::thread{[work = std::move(work)] {
        use_scheduling_of_main_thread();
        work();
    }};
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
