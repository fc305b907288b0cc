#include "support/process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
#ifdef __linux__
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#include <cerrno>
#include <cstdio>
#include <iostream>
#include <mutex>
#include <system_error>
#include <utility>

#include "support/deadline.hpp"
#include "support/poll_thread.hpp"
#include "support/socket.hpp"

namespace tranca::testing {
namespace {

[[noreturn]] void fail(const std::string& what, int error = errno) {
    throw std::system_error{error, std::generic_category(), what};
}

// Makes the kernel kill this child when its parent dies, and exits if the parent has died already.
void die_with(pid_t parent) {
#ifdef __linux__
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
#endif
    if (::getppid() != parent) ::_exit(127);
}

// Sets close-on-exec on all but the standard descriptors, so that a server cannot keep the test's connections open.
void close_the_rest_on_exec() {
#ifdef SYS_close_range
    constexpr unsigned first = 3;
    constexpr unsigned on_exec = 4;  // CLOSE_RANGE_CLOEXEC
    if (::syscall(SYS_close_range, first, ~0U, on_exec) == 0) return;
#endif
    for (int fd = 3; fd < 4096; ++fd)
        ::fcntl(fd, F_SETFD, FD_CLOEXEC);
}

struct program {
    std::vector<char*> words;
    const char* directory;
    int output;
    int channel;
    int failure;  // The write end of a pipe that receives errno if exec fails.
    pid_t parent;
};

// Runs in the child between fork and exec, so it may make only async-signal-safe calls.
[[noreturn]] void exec_program(const program& what) {
    die_with(what.parent);
    ::setpgid(0, 0);  // Ctrl-C should reach only the test process, whose children then die with it.
    sigset_t none;
    sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::signal(SIGPIPE, SIG_DFL);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    if (what.output >= 0) {
        ::dup2(what.output, STDOUT_FILENO);
        ::dup2(what.output, STDERR_FILENO);
    }
    if (what.channel >= 0) {
        ::dup2(what.channel, STDIN_FILENO);
        ::dup2(what.channel, STDOUT_FILENO);
    }
    close_the_rest_on_exec();
    if (*what.directory == '\0' || ::chdir(what.directory) == 0) ::execvp(what.words.front(), what.words.data());
    const int error = errno;
    if (::write(what.failure, &error, sizeof error) < 0) ::_exit(126);
    ::_exit(127);
}

unique_fd open_output(const std::filesystem::path& path) {
    if (path.empty()) return {};
    unique_fd fd{::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)};
    if (!fd) fail("open " + path.string());
    return fd;
}

#ifdef __linux__

bool on_main_thread() { return ::syscall(SYS_gettid) == ::getpid(); }

// The thread is leaked so that child processes survive static destruction. A forked process starts its own thread.
poll_thread& long_lived_thread() {
    static std::mutex mutex;
    static poll_thread* thread = nullptr;
    static pid_t owner = -1;
    const std::lock_guard lock{mutex};
    if (owner != ::getpid()) {
        owner = ::getpid();
        thread = new poll_thread{[](auto&) { return steady::time_point::max(); }, [](const auto&) {}};
    }
    return *thread;
}

// PR_SET_PDEATHSIG fires when the thread that forked exits, so the fork must not happen on a short-lived thread.
pid_t on_long_lived_thread(const std::function<pid_t()>& job) {
    return on_main_thread() ? job() : long_lived_thread().run([&job] { return job(); });
}

#else

pid_t on_long_lived_thread(const std::function<pid_t()>& job) { return job(); }

#endif

}  // namespace

std::ostream& operator<<(std::ostream& out, const exit_status& status) {
    return out << (status.by_signal ? "killed by signal " : "exited with ") << status.code;
}

process::process(pid_t pid) : pid_{pid}, owner_{::getpid()} {}

process::process(process&& other) noexcept
    : pid_{std::exchange(other.pid_, -1)}, owner_{other.owner_}, frozen_{other.frozen_}, status_{other.status_} {}

process& process::operator=(process&& other) noexcept {
    std::swap(pid_, other.pid_);
    std::swap(owner_, other.owner_);
    std::swap(frozen_, other.frozen_);
    std::swap(status_, other.status_);
    return *this;
}

process::~process() {
    if (alive()) sigkill();
}

process process::start(const std::vector<std::string>& words, const options& settings) {
    const unique_fd output = open_output(settings.output);
    int ends[2];
    if (::pipe(ends) != 0) fail("pipe");
    const unique_fd reading{ends[0]};
    unique_fd writing{ends[1]};

    program what{{}, settings.directory.c_str(), output.get(), settings.channel, writing.get(), ::getpid()};
    for (const auto& word : words)
        what.words.push_back(const_cast<char*>(word.c_str()));
    what.words.push_back(nullptr);

    const pid_t child = on_long_lived_thread([&what] {
        const pid_t pid = ::fork();
        if (pid == 0) exec_program(what);
        return pid;
    });
    if (child < 0) fail("fork");
    writing.reset();
    process result{child};
    int error = 0;
    ssize_t got = 0;
    while ((got = ::read(reading.get(), &error, sizeof error)) < 0 && errno == EINTR) {
    }
    if (got > 0) fail("cannot run " + words.at(0), error);
    return result;
}

process process::fork(const std::function<int()>& body) {
    std::cout.flush();  // Otherwise the child would print the buffered output again.
    std::fflush(nullptr);
    const pid_t parent = ::getpid();
    const pid_t child = on_long_lived_thread([&body, parent] {
        const pid_t pid = ::fork();
        if (pid == 0) {
            die_with(parent);
            ::_exit(body());
        }
        return pid;
    });
    if (child < 0) fail("fork");
    return process{child};
}

bool process::alive() const { return pid_ > 0 && owner_ == ::getpid() && !status_; }

void process::update_status(int flags) {
    int status = 0;
    pid_t who = 0;
    while ((who = ::waitpid(pid_, &status, flags)) < 0 && errno == EINTR) {
    }
    if (who < 0) fail("waitpid");
    if (who == 0) return;
    if (WIFSTOPPED(status)) {
        frozen_ = true;
    } else {
        status_ = WIFSIGNALED(status) ? exit_status{.by_signal = true, .code = WTERMSIG(status)}
                                      : exit_status{.by_signal = false, .code = WEXITSTATUS(status)};
    }
}

bool process::running() {
    if (alive()) update_status(WNOHANG);
    return alive();
}

void process::freeze() {
    // The signal is repeated, because whatever pauses and resumes the whole test run may cancel a pending one.
    while (!frozen_ && alive()) {
        signal(SIGSTOP);
        std::this_thread::sleep_for(std::chrono::microseconds{100});
        update_status(WUNTRACED | WNOHANG);
    }
}

void process::resume() {
    frozen_ = false;
    signal(SIGCONT);
}

void process::signal(int number) {
    if (alive()) ::kill(pid_, number);
}

void process::terminate() {
    signal(SIGTERM);
    wait_or_throw(std::chrono::minutes{1}, "a process ignored SIGTERM", [this] { return !running(); });
}

exit_status process::sigkill() {
    signal(SIGKILL);
    while (alive())
        update_status(0);
    frozen_ = false;
    return status_.value_or(exit_status{});
}

std::optional<exit_status> process::wait(std::chrono::milliseconds limit) {
    static_cast<void>(eventually(limit, [this] { return !running(); }));
    return status_;
}

}  // namespace tranca::testing
