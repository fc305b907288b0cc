// Gray failures inside a client process, which make one part of it slow or stalled while its other threads stay
// healthy.
//
// The nemesis requests a failure by writing its name to a file, which the client removes when the failure is over.
// Locks that a failure takes for its own use have names that start with "degraded" and are not recorded in the history.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <deque>

#include <tranca/managed.hpp>

#include "managed/support/lease_fields.hpp"
#include "verify/faults/history.hpp"
#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

using namespace managed;
using managed::acquirable;
using managed::guard;
using managed::semaphore_options;
using managed::detail::lease_options;

/// An executor that runs a completion on the library's thread.
inline void run_inline(const std::function<void()>& completion) { completion(); }

/// A thread of the workload, which a signal handler can park while it sleeps in a wait.
class stallable_thread {
public:
    /// Marks a blocking acquire.
    class waiting {
    public:
        explicit waiting(stallable_thread& thread) : thread_{thread} { thread_.is_waiting_ = true; }
        ~waiting() { thread_.is_waiting_ = false; }
        waiting(const waiting&) = delete;
        waiting& operator=(const waiting&) = delete;

    private:
        stallable_thread& thread_;
    };

    /// Registers the calling thread, and must be called before it can be stalled.
    void attach();

    /// Parks the thread and returns true if it is asleep in a blocking acquire.
    [[nodiscard]] bool try_stall();
    void resume() { must_stall_ = false; }

private:
    static void on_signal(int);
    [[nodiscard]] bool is_asleep() const;

    std::atomic<pid_t> id_{0};
    std::atomic<bool> is_waiting_{false};
    std::atomic<bool> must_stall_{false};
    std::atomic<bool> is_stalled_{false};
};

/// An event handler that blocks during the "slow_sink" failure.
void slow_handler(const event& happening) noexcept;

/// The process in which a gray failure runs.
struct degraded_process {
    const workload_settings& settings;
    client& redis;
    std::size_t contended_locks;
    std::deque<stallable_thread>& threads;
    history_writer log{settings.file};
};

/// Runs the gray failure that the nemesis has requested, if there is one.
void run_requested_gray_failure(const degraded_process& process);

}  // namespace tranca::faults_test
