#include "guardian.hpp"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

#include "text.hpp"

namespace tranca::tool {

namespace {

pid_t fork_or_throw() {
    const pid_t pid = ::fork();
    if (pid < 0) throw std::system_error(errno, std::generic_category(), "cannot start a process");
    return pid;
}

// Replaces both the name and the command line: killall reads the first, pidof and `pkill -f` the second.
void rename_process(const char* name, std::span<char> command_line) noexcept {
    ::prctl(PR_SET_NAME, name);
    std::ranges::fill(command_line, '\0');
    std::string_view{name}.copy(command_line.data(), command_line.size() - 1);
}

void die_with_parent(pid_t parent) noexcept {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(unavailable);
}

// Has no effect if this process is not permitted to use real-time priority.
void use_real_time_priority(bool enable) noexcept {
    const sched_param parameters{.sched_priority = enable ? 1 : 0};
    ::sched_setscheduler(0, enable ? SCHED_FIFO : SCHED_OTHER, &parameters);
}

template <class Number>
void export_number(const char* variable, const std::optional<Number>& number) {
    if (number) ::setenv(variable, std::to_string(*number).c_str(), 1);
    else ::unsetenv(variable);
}

[[noreturn]] void execute(std::vector<std::string> command) {
    std::vector<char*> argv;
    for (auto& argument : command)
        argv.push_back(argument.data());
    argv.push_back(nullptr);
    ::execvp(argv[0], argv.data());
    const int failure = errno;
    print_message(escape(command[0]) + ": " + std::strerror(failure));
    ::_exit(failure == ENOENT ? not_found : cannot_execute);
}

[[noreturn]] void relay_signals(const socket_pair& source, pid_t command) noexcept {
    while (const auto signal = source.receive<signalfd_siginfo>()) {
        const auto number = static_cast<int>(signal->ssi_signo);
        const bool was_sent_to_group = take_pending(number);
        if (was_sent_to_group && ::getpgid(command) == ::getpgrp()) continue;
        // If SIGCONT was sent to the group later, the kernel has discarded the relay's copy of the stop signal.
        // Forwarding it now would stop a job that has already been resumed.
        if (is_stop_signal(number) && is_pending(SIGCONT)) continue;
        if (signal->ssi_code != SI_QUEUE) ::kill(command, number);
        else ::sigqueue(command, number, sigval{.sival_ptr = reinterpret_cast<void*>(signal->ssi_ptr)});
    }
    ::_exit(success);
}

// The code that runs in the guardian process.
class guardian_process {
public:
    guardian_process(const job_options& options, const signal_source& signals, socket_pair& control, socket_pair& relay)
        : options_(options), signals_(signals), control_(control), relay_source_(relay) {}

    [[noreturn]] void run() noexcept {
        rename_process("lock-guardian", options_.command_line);
        ::prctl(PR_SET_CHILD_SUBREAPER, 1);
        try {
            if (const auto lock = control_.receive<grant>()) {
                start_children(*lock);
                wait_until_deadline(lock->deadline);
                kill_descendants();
            }
        } catch (const std::exception& failure) {
            print_message(failure.what());
            ::_exit(unavailable);
        }
        ::_exit(success);
    }

private:
    // The children must inherit the caller's process group, so the guardian calls setsid() only after forking them.
    // The command is held back until then, because a SIGKILL to the group would otherwise kill the guardian too.
    void start_children(const grant& lock) {
        export_number("TRANCA_FENCE", lock.fencing_token);
        export_number("TRANCA_PERMIT", lock.permit);
        socket_pair start_gate;
        start_command(start_gate);
        start_relay();
        ::setsid();
        use_real_time_priority(true);  // CPU load must not delay the kill beyond the end of the lease.
        control_.send(command_);
        start_gate.send(true);
    }

    void start_command(socket_pair& start_gate) {
        const pid_t parent = ::getpid();
        command_ = fork_or_throw();
        if (command_ != 0) return start_gate.keep_parent_end();
        die_with_parent(parent);
        start_gate.keep_child_end();
        if (!start_gate.receive<bool>()) ::_exit(unavailable);
        signals_.restore();
        execute(options_.command);
    }

    void start_relay() {
        const pid_t parent = ::getpid();
        relay_ = fork_or_throw();
        if (relay_ != 0) return;
        die_with_parent(parent);
        rename_process("lock-relay", options_.command_line);
        control_.close();
        relay_signals(relay_source_, command_);
    }

    // Waits for the deadline, which tranca moves after each renewal. Returns early if tranca dies or no descendant is
    // left.
    void wait_until_deadline(clock::time_point deadline) {
        while (reap_children()) {
            std::array sources{pollfd{.fd = control_.descriptor(), .events = POLLIN, .revents = 0},
                               pollfd{.fd = signals_.descriptor(), .events = POLLIN, .revents = 0}};
            poll_until(sources, deadline);
            static_cast<void>(signals_.receive());
            if (sources[0].revents != 0) {
                const auto new_deadline = control_.receive<clock::time_point>();
                if (!new_deadline) return;
                deadline = *new_deadline;
            } else if (clock::now() >= deadline) {
                return;
            }
        }
    }

    // Scanning /proc is expensive and competes for the CPU that killed processes need in order to exit, so the
    // guardian gives them time to do that before each scan.
    void kill_descendants() {
        auto interval = std::clamp(options_.ttl / 50, milliseconds{1}, milliseconds{100});
        for (const pid_t child : {command_, relay_})  // Direct children can be killed without a scan.
            if (child != 0) ::kill(child, SIGKILL);
        reap_while(interval, [&] { return command_ != 0 || relay_ != 0; });
        // Repeat, because a process may fork between the scan and the kill. The backoff avoids spinning on processes
        // that the guardian has no permission to kill.
        for (; reap_children(); interval = std::min(2 * interval, milliseconds{1'000})) {
            for (const auto& process : descendants_of(::getpid()))
                ::kill(process.pid, SIGKILL);
            use_real_time_priority(false);
            reap_while(interval, [] { return true; });
        }
    }

    // Reaps children until `condition` is false, the timeout expires or no child is left.
    void reap_while(milliseconds timeout, const auto& condition) {
        const auto deadline = clock::now() + timeout;
        while (reap_children() && condition() && clock::now() < deadline) {
            std::array sources{pollfd{.fd = signals_.descriptor(), .events = POLLIN, .revents = 0}};
            poll_until(sources, deadline);
            static_cast<void>(signals_.receive());
        }
    }

    // Reaps exited children without blocking. Returns false if no child, and therefore no descendant, is left.
    bool reap_children() {
        int status = 0;
        pid_t child = 0;
        while ((child = ::waitpid(-1, &status, WNOHANG)) > 0) {
            if (child == command_) {
                command_ = 0;
                command_status_ = status;
                if (relay_ != 0) ::kill(relay_, SIGKILL);
            } else if (child == relay_) {
                relay_ = 0;
            } else {
                continue;
            }
            // Report the status only when the relay is gone too, or tranca would mistake it for a leftover process.
            if (command_ == 0 && relay_ == 0) control_.send(command_status_);
        }
        return child == 0;
    }

    const job_options& options_;
    const signal_source& signals_;
    socket_pair& control_;
    socket_pair& relay_source_;
    pid_t command_ = 0;  // Reset to 0 once reaped, because the PID may be reused.
    pid_t relay_ = 0;
    int command_status_ = 0;
};

bool has_children() noexcept {
    siginfo_t child{};
    return ::waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0;
}

}  // namespace

void poll_until(std::span<pollfd> sources, clock::time_point deadline) noexcept {
    const auto left = std::chrono::ceil<milliseconds>(deadline - clock::now()).count();
    ::poll(sources.data(), sources.size(), static_cast<int>(std::clamp<std::int64_t>(left, 0, 60'000)));
}

guardian::guardian(const job_options& options, const signal_source& signals) {
    if (has_children())
        for (const auto& process : descendants_of(::getpid()))
            unrelated_.push_back(process.pid);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // Adopts the guardian's descendants if the guardian is killed.
    pid_ = fork_or_throw();
    if (pid_ == 0) {
        control_.keep_child_end();
        relay_.keep_child_end();
        guardian_process{options, signals, control_, relay_}.run();
    }
    control_.keep_parent_end();
    relay_.keep_parent_end();
}

// To the guardian, a closed socket means that tranca has died, so it kills all remaining descendants.
void guardian::kill_descendants() noexcept {
    control_.close();
    if (!has_exited()) ::waitpid(std::exchange(pid_, 0), nullptr, 0);
}

pid_t guardian::start_command(const grant& lock) {
    control_.send(lock);
    const auto command = control_.receive<pid_t>();
    if (!command) throw std::runtime_error("cannot start the command: its guardian process has exited");
    return *command;
}

void guardian::update() {
    int status = 0;
    for (pid_t child = 0; (child = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (child != pid_) continue;
        pid_ = 0;
        was_killed_ = status != 0;
        if (was_killed_) kill_adopted_processes();
    }
    read_status();
}

void guardian::read_status() {
    pollfd source{.fd = control_.descriptor(), .events = POLLIN, .revents = 0};
    if (::poll(&source, 1, 0) <= 0) return;
    if (const auto status = control_.receive<int>()) command_status_ = status;
    else control_.close();
}

void guardian::kill_adopted_processes() const {
    for (bool has_killed = true; has_killed; std::this_thread::sleep_for(milliseconds{1})) {
        has_killed = false;
        for (const auto& process : descendants_of(::getpid(), unrelated_)) {
            has_killed |= ::kill(process.pid, SIGKILL) == 0;
            ::waitpid(process.pid, nullptr, WNOHANG);
        }
    }
}

std::vector<process_info> guardian::descendants() const {
    return has_exited() ? std::vector<process_info>{} : descendants_of(pid_);
}

void guardian::dismiss() noexcept {
    if (has_exited()) return;
    ::kill(pid_, SIGKILL);
    ::waitpid(std::exchange(pid_, 0), nullptr, 0);
}

}  // namespace tranca::tool
