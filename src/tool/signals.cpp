#include "signals.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <system_error>

namespace tranca::tool {

namespace {

sigset_t set_of(int signal) noexcept {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    return set;
}

bool is_caused_by_self(const signalfd_siginfo& signal) noexcept {
    const bool is_from_kernel = signal.ssi_code > 0;
    return is_from_kernel ? signal.ssi_signo == SIGCHLD : static_cast<pid_t>(signal.ssi_pid) == ::getpid();
}

}  // namespace

// SIGCHLD is reset to its default, because the kernel discards the exit status of children while it is ignored.
signal_source::signal_source() : inherited_child_handler_(::signal(SIGCHLD, SIG_DFL)) {
    sigset_t all;
    sigfillset(&all);
    descriptor_ = ::signalfd(-1, &all, SFD_CLOEXEC | SFD_NONBLOCK);
    if (descriptor_ < 0) throw std::system_error(errno, std::generic_category(), "signalfd");
    pthread_sigmask(SIG_BLOCK, &all, &inherited_mask_);
}

signal_source::~signal_source() { ::close(descriptor_); }

std::vector<signalfd_siginfo> signal_source::receive() const {
    std::vector<signalfd_siginfo> signals;
    for (signalfd_siginfo signal{}; ::read(descriptor_, &signal, sizeof signal) == sizeof signal;)
        if (!is_caused_by_self(signal)) signals.push_back(signal);
    return signals;
}

void signal_source::restore() const noexcept {
    ::signal(SIGCHLD, inherited_child_handler_);
    pthread_sigmask(SIG_SETMASK, &inherited_mask_, nullptr);
}

bool is_stop_signal(int signal) noexcept { return signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU; }

bool is_fatal_signal(int signal) noexcept {
    if (is_stop_signal(signal) || signal == SIGCHLD || signal == SIGCONT || signal == SIGURG || signal == SIGWINCH)
        return false;
    struct sigaction action {};
    ::sigaction(signal, nullptr, &action);
    return action.sa_handler != SIG_IGN;
}

bool is_pending(int signal) noexcept {
    sigset_t pending;
    return ::sigpending(&pending) == 0 && sigismember(&pending, signal) == 1;
}

bool take_pending(int signal) noexcept {
    const auto set = set_of(signal);
    const timespec no_wait{};
    return ::sigtimedwait(&set, nullptr, &no_wait) == signal;
}

void deliver_to_self(int signal) noexcept {
    const auto set = set_of(signal);
    ::raise(signal);
    pthread_sigmask(SIG_UNBLOCK, &set, nullptr);
    pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

void exit_with_signal(int signal) noexcept {
    ::prctl(PR_SET_DUMPABLE, 0);  // A core dump of this process would overwrite the command's.
    ::signal(signal, SIG_DFL);
    deliver_to_self(signal);
    ::_exit(128 + signal);
}

}  // namespace tranca::tool
