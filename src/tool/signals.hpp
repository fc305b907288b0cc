#pragma once

// Signal handling for `tranca run`.

#include <sys/signalfd.h>

#include <csignal>
#include <vector>

namespace tranca::tool {

/// Blocks all signals until the process exits, and receives them through a signalfd.
class signal_source {
public:
    signal_source();
    signal_source(const signal_source&) = delete;
    signal_source& operator=(const signal_source&) = delete;
    ~signal_source();

    /// Returns a descriptor that is readable while a signal is pending. After fork(), it reports the child's signals.
    [[nodiscard]] int descriptor() const noexcept { return descriptor_; }

    /// Consumes and returns the pending signals, except those caused by this process's own failed writes or children.
    [[nodiscard]] std::vector<signalfd_siginfo> receive() const;

    /// Restores the signal state that this process inherited. Call before exec.
    void restore() const noexcept;

private:
    sigset_t inherited_mask_{};
    sighandler_t inherited_child_handler_;
    int descriptor_ = -1;
};

[[nodiscard]] bool is_stop_signal(int signal) noexcept;

/// Returns whether the signal would terminate this process if it were not blocked.
[[nodiscard]] bool is_fatal_signal(int signal) noexcept;

[[nodiscard]] bool is_pending(int signal) noexcept;

/// Consumes one pending instance of a blocked signal. Returns false if there is none.
[[nodiscard]] bool take_pending(int signal) noexcept;

/// Delivers a blocked signal to this process. For a stop signal, the call returns when the process is resumed.
void deliver_to_self(int signal) noexcept;

/// Terminates this process with a signal, without a core dump. PID 1 cannot kill itself, so it exits with 128 + signal.
[[noreturn]] void exit_with_signal(int signal) noexcept;

}  // namespace tranca::tool
