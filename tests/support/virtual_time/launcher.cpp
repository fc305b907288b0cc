// Runs a command and all its descendants, including Redis servers, on a shared virtual clock.
//
//     virtual_time COMMAND [ARGUMENT]...
//
// When every thread is blocked, the clock jumps to the next timeout. While a thread waits for a CPU or the machine is
// paused, the clock stands still. Go's testing/synctest and Tokio's paused time do the same within one process.
// tests/README.md explains what this means for writing tests.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <thread>

#include "process_tree.hpp"
#include "shared_clock.hpp"

namespace tranca::virtual_time {
namespace {

using namespace std::chrono_literals;

// Limits the error when the processes only appear to be idle, because the kernel is still working for them.
constexpr nanoseconds longest_jump = 20ms;

// Timeouts must also expire while a thread computes without ever blocking, so the clock then advances by this fraction
// of the CPU time used. The limit per sample discards pauses of a virtual machine that were counted as CPU time.
constexpr int cpu_time_divisor = 10;
constexpr nanoseconds max_cpu_time_per_sample = 5ms;

constexpr nanoseconds shortest_sample_interval = 20us;
constexpr nanoseconds longest_sample_interval = 2ms;

void check(bool has_succeeded, const char* what) {
    if (!has_succeeded) throw std::system_error{errno, std::generic_category(), what};
}

// Returns a path by which descendants can open one of our files. It never has a space, which LD_PRELOAD cannot handle.
std::string path_of(int descriptor) {
    return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(descriptor);
}

shared_clock& create_clock() {
    const int file = ::memfd_create("virtual clock", MFD_CLOEXEC);
    check(file >= 0 && ::ftruncate(file, sizeof(shared_clock)) == 0, "memfd_create");
    void* const memory = ::mmap(nullptr, sizeof(shared_clock), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    check(memory != MAP_FAILED, "mmap");
    auto& clock = *new (memory) shared_clock;
    clock.advance(std::chrono::steady_clock::now().time_since_epoch());
    clock.wall_clock_offset = std::chrono::system_clock::now().time_since_epoch() - clock.now();
    ::setenv(clock_variable, path_of(file).c_str(), 1);
    return clock;
}

pid_t start(char** command) {
    const int library = ::open(TRANCA_PRELOAD_LIBRARY, O_RDONLY | O_CLOEXEC);
    check(library >= 0, TRANCA_PRELOAD_LIBRARY);
    ::setenv("LD_PRELOAD", path_of(library).c_str(), 1);
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);  // Orphans remain our descendants.
    const pid_t child = ::fork();
    check(child >= 0, "fork");
    if (child > 0) return child;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::execvp(command[0], command);
    std::perror(command[0]);
    ::_exit(127);
}

// The process_tree keeps two files open for each thread.
void raise_file_limit() {
    rlimit limit{};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

// Reaps finished children. If `command` is among them, returns its exit status as a shell would.
std::optional<int> reap(pid_t command) {
    int status = 0;
    for (pid_t child = 0; (child = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (child != command) continue;
        if (WIFEXITED(status)) return WEXITSTATUS(status);
        ::psignal(WTERMSIG(status), "the test program was terminated");
        return 128 + WTERMSIG(status);
    }
    return std::nullopt;
}

std::span<timer> timers_of(shared_clock& clock) {
    return std::span{clock.timers}.first(std::min(clock.timers_used.load(), clock.timers.size()));
}

nanoseconds next_deadline(shared_clock& clock) {
    auto next = never;
    for (const auto& entry : timers_of(clock))
        next = std::min(next, entry.deadline.load());
    return next;
}

void wake_expired(shared_clock& clock) {
    for (auto& entry : timers_of(clock)) {
        auto deadline = entry.deadline.load();
        if (deadline > clock.now() || !entry.deadline.compare_exchange_strong(deadline, never)) continue;
        entry.real_timeout = {};
        ::tgkill(entry.process, entry.thread, wake_signal);
    }
}

int run(char** command) {
    auto& clock = create_clock();
    process_tree descendants;
    const pid_t child = start(command);
    raise_file_limit();
    for (auto interval = shortest_sample_interval;; std::this_thread::sleep_for(interval)) {
        if (const auto status = reap(child)) return *status;
        const auto [is_idle, cpu_time] = descendants.sample();
        if (const auto next = next_deadline(clock); is_idle && next != never) {
            clock.advance(std::clamp(next - clock.now(), 0ns, longest_jump));
            interval = shortest_sample_interval;
        } else {
            clock.advance(std::min(cpu_time, max_cpu_time_per_sample) / cpu_time_divisor);
            interval = std::min(interval * 4, longest_sample_interval);
        }
        wake_expired(clock);
    }
}

}  // namespace
}  // namespace tranca::virtual_time

int main(int count, char** arguments) {
    if (count < 2) {
        std::fputs("usage: virtual_time COMMAND [ARGUMENT]...\n", stderr);
        return 2;
    }
    try {
        return tranca::virtual_time::run(arguments + 1);
    } catch (const std::exception& error) {
        std::fprintf(stderr, "virtual_time: %s\n", error.what());
        return 2;
    }
}
