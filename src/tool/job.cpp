#include "commands.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <fstream>
#include <iostream>
#include <optional>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include <tranca/async.hpp>
#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>
#include <tranca/shared_mutex.hpp>

#include "guardian.hpp"

namespace tranca::tool {

namespace {

using namespace std::chrono_literals;

// The guardian kills the command this long before the key can expire.
milliseconds kill_margin(const job_options& options) { return options.ttl / 10; }

lease_options lease_of(const job_options& options) {
    lease_options lease{.ttl = options.ttl};
    lease.margin = options.grace + 2 * kill_margin(options);
    if (*lease.margin > options.ttl * 3 / 4)
        throw error(errc::invalid_argument,
                    "--grace must be at most 0.55 of --ttl: the command must be dead before the lock is free");
    lease.renew_every = std::min(options.ttl / 3, (options.ttl - *lease.margin) / 2);
    return lease;
}

acquirable lock_of(const client& redis, const job_options& options) {
    const auto lease = lease_of(options);
    if (options.limit > 0)
        return semaphore{
            redis, options.name, options.limit, {.lease = lease, .numbered = true, .label = options.label}};
    if (!options.is_reader && !options.is_writer)
        return mutex{redis, options.name, {.lease = lease, .label = options.label}};
    const shared_mutex both{redis, options.name, {.lease = lease, .label = options.label}};
    return options.is_reader ? acquirable{both.shared()} : acquirable{both};
}

std::string text_of(std::span<const std::int64_t> numbers) {
    std::string text;
    for (const auto number : numbers)
        text += fmt::format("{}{}", text.empty() ? "" : " ", number);
    return text;
}

class job {
public:
    job(const client& redis, const job_options& options) : options_(options), lock_(lock_of(redis, options)) {
        ::signal(SIGCHLD, SIG_DFL);          // if SIGCHLD is ignored, the kernel drops the exit code
        ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // adopt the command's orphans, to kill and reap them
        sigemptyset(&signals_);
        for (const int each :
             {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH, SIGCHLD, SIGCONT, SIGTSTP}) {
            struct sigaction now {};
            ::sigaction(each, nullptr, &now);
            if (now.sa_handler != SIG_IGN) sigaddset(&signals_, each);  // respects nohup
        }
        terminal_ = ::open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
        signal_source_ = ::signalfd(-1, &signals_, SFD_CLOEXEC | SFD_NONBLOCK);
        sigaddset(&signals_, SIGPIPE);  // a write to a closed pipe must not end the job
        pthread_sigmask(SIG_BLOCK, &signals_, &original_mask_);
        for (const pid_t each : children())
            inherited_children_.push_back(each);  // started by a script before it exec'd tranca
    }
    job(const job&) = delete;
    job& operator=(const job&) = delete;
    ~job() {
        ::close(signal_source_);
        if (terminal_ >= 0) ::close(terminal_);
    }

    int run() {
        acquire();
        if (failure_) std::rethrow_exception(failure_);
        if (signal_ != 0) return signalled + signal_;
        if (held_.busy()) {
            if (!options_.is_quiet) std::cerr << "tranca: " << options_.name << " is taken\n";
            return options_.busy_exit;
        }
        start_command();
        watch_command();
        end_group();
        if (is_lost_) return lost;
        if (!release_lock()) {
            if (!options_.is_quiet) std::cerr << "tranca: " << options_.name << " was lost while the command ran\n";
            return lost;
        }
        return WIFSIGNALED(status_) ? signalled + WTERMSIG(status_) : WEXITSTATUS(status_);
    }

private:
    void acquire() {
        bool is_done = false;
        std::stop_source stop;
        async::acquire(
            lock_, options_.wait, events_.executor(),
            [&](std::exception_ptr failure, async::guard held) {
                failure_ = std::move(failure);
                held_ = std::move(held);
                is_done = true;
            },
            stop.get_token());
        while (!is_done)
            for (const int signal : wait(clock::time_point::max()))
                if (signal == SIGTSTP) stop_self();
                else if (signal != SIGCHLD && signal != SIGWINCH && signal != SIGCONT) {
                    signal_ = signal;
                    stop.request_stop();
                }
    }

    // Sleeps until an event, a signal or `until`. Runs the ready completions and returns the received signals.
    std::vector<int> wait(clock::time_point until) {
        std::array<pollfd, 2> sources{pollfd{.fd = signal_source_, .events = POLLIN, .revents = 0},
                                      pollfd{.fd = events_.descriptor(), .events = POLLIN, .revents = 0}};
        const auto left =
            std::clamp<std::int64_t>(std::chrono::ceil<milliseconds>(until - clock::now()).count(), 0, 60'000);
        ::poll(sources.data(), sources.size(), static_cast<int>(left));
        events_.run();
        std::vector<int> received;
        signalfd_siginfo one{};
        while (::read(signal_source_, &one, sizeof one) == sizeof one)
            received.push_back(static_cast<int>(one.ssi_signo));
        return received;
    }

    void start_command() {
        ::unsetenv("TRANCA_FENCE");
        ::unsetenv("TRANCA_PERMIT");
        ::setenv("TRANCA_LOCK", options_.name.c_str(), 1);
        if (held_.fence()) ::setenv("TRANCA_FENCE", std::to_string(*held_.fence()).c_str(), 1);
        if (!held_.permits().empty()) ::setenv("TRANCA_PERMIT", text_of(held_.permits()).c_str(), 1);
        std::vector<char*> arguments;
        for (const auto& each : options_.command)
            arguments.push_back(const_cast<char*>(each.c_str()));
        arguments.push_back(nullptr);
        // In a pipeline, other processes may need the terminal. There the command gets it only on SIGTTIN or SIGTTOU.
        const bool has_terminal =
            ::isatty(STDIN_FILENO) == 1 && ::isatty(STDOUT_FILENO) == 1 && is_foreground(::getpgrp());
        command_ = ::fork();
        if (command_ < 0) throw std::system_error(errno, std::generic_category(), "fork");
        if (command_ == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::setpgid(0, 0);
            if (has_terminal) give_terminal_to(::getpid());
            pthread_sigmask(SIG_SETMASK, &original_mask_, nullptr);
            ::execvp(arguments[0], arguments.data());
            const int why = errno;
            std::cerr << "tranca: " << arguments[0] << ": " << std::strerror(why) << std::endl;
            ::_exit(why == ENOENT ? not_found : cannot_execute);
        }
        ::setpgid(command_, command_);
        start_guardian();
        if (options_.is_verbose) std::cerr << "tranca: " << options_.name << " is held; process " << command_ << '\n';
    }

    // Without a guardian the command must not run.
    void start_guardian() {
        try {
            guardian_.emplace(command_);
        } catch (...) {
            signal_group(SIGKILL);
            throw;
        }
        guardian_->set_deadline(kill_deadline());
    }

    [[nodiscard]] bool is_foreground(pid_t group) const noexcept {
        return terminal_ >= 0 && ::tcgetpgrp(terminal_) == group;
    }

    void give_terminal_to(pid_t group) const noexcept {
        sigset_t output;
        sigset_t before;
        sigemptyset(&output);
        sigaddset(&output, SIGTTOU);
        pthread_sigmask(SIG_BLOCK, &output, &before);
        ::tcsetpgrp(terminal_, group);
        pthread_sigmask(SIG_SETMASK, &before, nullptr);
    }

    // The key can expire `margin` after safe_until().
    [[nodiscard]] clock::time_point kill_deadline() const {
        return held_.safe_until() + options_.grace + kill_margin(options_);
    }

    void watch_command() {
        const std::stop_callback on_loss{held_.lost(),
                                         [this, wake = events_.executor()] { wake([this] { on_loss_of_lock(); }); }};
        auto ends_at = options_.at_most > 0ms ? deadline_after(options_.at_most) : clock::time_point::max();
        // The guardian kills the command unless it gets a later deadline in time. Send often: the machine may be busy.
        const auto update_interval = std::min<clock::duration>(1s, options_.ttl / 10);
        auto dead_by = clock::time_point::max();
        while (!has_exited_) {
            dead_by = is_lost_ ? std::min(kill_at_, kill_deadline()) : kill_deadline();
            guardian_->set_deadline(dead_by);
            const auto signals = wait(std::min({clock::now() + update_interval, ends_at, kill_at_}));
            if (clock::now() >= kill_at_) {
                signal_group(SIGKILL);
                kill_at_ = clock::time_point::max();
            } else if (clock::now() >= ends_at) {
                ends_at = clock::time_point::max();
                if (!options_.is_quiet)
                    std::cerr << "tranca: " << options_.name << " was held longer than --max: ending the command\n";
                end_command();
            }
            for (const int signal : signals)
                if (signal != SIGCHLD) {
                    signal_group(signal);
                    if (signal == SIGTERM || signal == SIGHUP) signal_group(SIGCONT);
                }
            reap_children();
        }
        is_lost_ = is_lost_ || clock::now() >= dead_by;  // the guardian may have killed the command
    }

    void on_loss_of_lock() {
        is_lost_ = true;
        if (!options_.is_quiet) std::cerr << "tranca: " << options_.name << " was lost: ending the command\n";
        end_command();
    }

    void end_command() {
        signal_group(SIGTERM);
        signal_group(SIGCONT);
        kill_at_ = deadline_after(options_.grace);
    }

    void signal_group(int signal) const noexcept { ::kill(-command_, signal); }

    // Also reaps adopted orphans, and replaces a guardian that has died.
    void reap_children() {
        int status = 0;
        for (pid_t ended = 0; (ended = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0;) {
            if (ended == guardian_->process() && !WIFSTOPPED(status)) {
                guardian_->forget();
                start_guardian();
            }
            if (ended != command_) continue;
            if (WIFSTOPPED(status)) {
                stop_with_command(WSTOPSIG(status));
                continue;
            }
            status_ = status;
            has_exited_ = true;
        }
    }

    // Returns at once in an orphaned process group: the kernel discards SIGTSTP there.
    static void stop_self() noexcept {
        sigset_t stop;
        sigemptyset(&stop);
        sigaddset(&stop, SIGTSTP);
        ::raise(SIGTSTP);
        pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
        pthread_sigmask(SIG_BLOCK, &stop, nullptr);
    }

    void stop_with_command(int signal) const {
        if (terminal_ < 0 || signal == SIGSTOP) return;
        const bool wants_terminal = signal == SIGTTIN || signal == SIGTTOU;
        if (!wants_terminal || !is_foreground(::getpgrp())) {
            if (is_foreground(command_)) give_terminal_to(::getpgrp());
            stop_self();
        }
        if (is_foreground(::getpgrp())) give_terminal_to(command_);
        else if (wants_terminal) return;
        signal_group(SIGCONT);
    }

    // Processes that the command left behind must not run without the lock.
    void end_group() {
        if (is_foreground(command_)) give_terminal_to(::getpgrp());
        if (!signal_remaining(0)) return;
        signal_remaining(SIGTERM);
        const auto end = std::min(deadline_after(options_.grace), kill_deadline());
        while (signal_remaining(0)) {
            if (clock::now() >= end) signal_remaining(SIGKILL);
            static_cast<void>(wait(clock::now() + 10ms));
            for (pid_t ended = 0; (ended = ::waitpid(-1, nullptr, WNOHANG)) > 0;)
                if (ended == guardian_->process()) guardian_->forget();
        }
    }

    static std::vector<pid_t> children() {
        std::vector<pid_t> all;
        std::ifstream file{fmt::format("/proc/self/task/{}/children", ::getpid())};
        for (pid_t each = 0; file >> each;)
            all.push_back(each);
        return all;
    }

    // Signals the command's group and adopted children in our session, such as timeout(1). False if it reached none.
    bool signal_remaining(int signal) const {
        bool reached_any = ::kill(-command_, signal) == 0;
        for (const pid_t each : children())
            if (each != guardian_->process() && ::getsid(each) == ::getsid(0) &&
                std::ranges::find(inherited_children_, each) == inherited_children_.end())
                reached_any |= ::kill(::getpgid(each) == each ? -each : each, signal) == 0;
        return reached_any;
    }

    [[nodiscard]] bool release_lock() {
        auto held = std::move(held_).take();
        if (held.lost().stop_requested()) return false;
        if (options_.at_least == 0ms) {
            const auto result = held.release();
            return result == release_result::released || result == release_result::unknown;
        }
        try {
            held.release_after(options_.at_least);
            return !held.lost().stop_requested();
        } catch (const error& failure) {
            if (!options_.is_quiet)
                std::cerr << "tranca: " << options_.name << " may be free too early: " << failure.what() << '\n';
            return true;
        }
    }

    const job_options& options_;
    acquirable lock_;
    std::vector<pid_t> inherited_children_;
    sigset_t signals_{};
    sigset_t original_mask_{};
    int signal_source_ = -1;
    async::event_queue events_;
    async::guard held_;
    std::exception_ptr failure_;
    int signal_ = 0;  // the signal that ended the wait for the lock

    pid_t command_ = 0;
    int terminal_ = -1;
    std::optional<guardian> guardian_;
    int status_ = 0;
    bool has_exited_ = false;
    bool is_lost_ = false;
    clock::time_point kill_at_ = clock::time_point::max();
};

}  // namespace

int run_job(const client& redis, const job_options& options) { return job{redis, options}.run(); }

}  // namespace tranca::tool
