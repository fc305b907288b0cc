#include "support/process.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <exception>
#include <fstream>
#include <iostream>
#include <mutex>
#include <system_error>
#include <utility>

#include "support/deadline.hpp"
#include "support/poll_thread.hpp"
#include "support/sanitizer_locks.hpp"
#include "support/socket.hpp"

namespace tranca::testing {
namespace {

[[noreturn]] void fail(const std::string& what, int error = errno) {
    throw std::system_error{error, std::generic_category(), what};
}

// Makes the kernel kill this child when its parent dies, and exits if the parent has died already.
void die_with(pid_t parent) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(127);
}

// Sets close-on-exec on all but the standard descriptors, so that a server cannot keep the test's connections open.
void close_the_rest_on_exec() {
    constexpr unsigned first = 3;
    constexpr unsigned on_exec = 4;  // CLOSE_RANGE_CLOEXEC
    if (::syscall(SYS_close_range, first, ~0U, on_exec) == 0) return;
    for (int fd = 3; fd < 4096; ++fd)
        ::fcntl(fd, F_SETFD, FD_CLOEXEC);
}

struct program {
    std::vector<char*> words;
    const char* directory;
    int output;
    int failure;  // The write end of a pipe that receives errno if exec fails.
    pid_t parent;
};

// Runs in the child between fork and exec, so it may make only async-signal-safe calls.
[[noreturn]] void exec_program(const program& what) {
    die_with(what.parent);
    ::setpgid(0, 0);  // Ctrl-C should reach only the test process, whose children then die with it.
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::signal(SIGPIPE, SIG_DFL);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    if (what.output >= 0) {
        ::dup2(what.output, STDOUT_FILENO);
        ::dup2(what.output, STDERR_FILENO);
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

bool expectation_failed() {
    const auto* const result = ::testing::UnitTest::GetInstance()->current_test_info();
    return result != nullptr && result->result()->Failed();
}

// In a forked child, ThreadSanitizer assumes that the parent's threads still exist and aborts if a new thread reuses
// one of their stacks. Increasing the stack size prevents that reuse.
void use_new_stacks() {
    pthread_attr_t attributes;
    std::size_t size = 0;
    if (!thread_sanitizer || ::pthread_getattr_default_np(&attributes) != 0) return;
    ::pthread_attr_getstacksize(&attributes, &size);
    ::pthread_attr_setstacksize(&attributes, size + 1'048'576);
    ::pthread_setattr_default_np(&attributes);
    ::pthread_attr_destroy(&attributes);
}

// Runs `body` in the forked child and returns the exit status.
int run(const std::function<int()>& body) noexcept {
    int status = 0;
    const bool failed_before = expectation_failed();
    use_new_stacks();
    try {
        status = body();
        if (!failed_before && expectation_failed()) status = child_process::failed;
    } catch (const std::exception& error) {
        std::cerr << "a child process threw: " << error.what() << '\n';
        status = child_process::threw;
    } catch (...) {
        std::cerr << "a child process threw an unknown exception\n";
        status = child_process::threw;
    }
    std::cout.flush();
    std::fflush(nullptr);
    return status;
}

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
    if (::pipe2(ends, O_CLOEXEC) != 0) fail("pipe");
    const unique_fd reading{ends[0]};
    unique_fd writing{ends[1]};

    program what{{}, settings.directory.c_str(), output.get(), writing.get(), ::getpid()};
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
            ::_exit(run(body));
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
