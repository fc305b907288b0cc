#pragma once

// How `tranca run` receives signals, and how it stops or ends by one.

#include <sys/signalfd.h>

#include <csignal>
#include <vector>

namespace tranca::tool {

/// Blocks all signals for the rest of the process's life, and receives them through a descriptor.
class signal_source {
public:
    signal_source();
    signal_source(const signal_source&) = delete;
    signal_source& operator=(const signal_source&) = delete;
    ~signal_source();

    /// Readable while a signal is pending. In a forked child it reports the child's signals.
    [[nodiscard]] int descriptor() const noexcept { return descriptor_; }

    /// Takes all pending signals. Drops those that this process caused: by a failed write, or by a child's exit.
    [[nodiscard]] std::vector<signalfd_siginfo> receive() const;

    /// Restores the signal state that this process inherited. Call before exec.
    void restore() const noexcept;

private:
    sigset_t inherited_mask_{};
    sighandler_t inherited_child_handler_;
    int descriptor_ = -1;
};

[[nodiscard]] bool is_stop_signal(int signal) noexcept;

/// True if the signal would end this process, were it not blocked.
[[nodiscard]] bool is_fatal_signal(int signal) noexcept;

[[nodiscard]] bool is_pending(int signal) noexcept;

/// Removes one pending instance of a blocked signal. False if there is none.
[[nodiscard]] bool take_pending(int signal) noexcept;

/// Delivers a blocked signal to this process. After a stop signal it returns when the process continues.
void deliver_to_self(int signal) noexcept;

/// Ends this process by a signal, without a core dump. Process 1 cannot do so, and exits with 128 + signal.
[[noreturn]] void end_by_signal(int signal) noexcept;

}  // namespace tranca::tool
