#include "support/system.hpp"

#include <unistd.h>
#ifdef __linux__
#include <sched.h>
#include <sys/prctl.h>
#endif

#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

namespace tranca::bench {

#ifdef __linux__

static std::vector<std::size_t> allowed_cpus() {
    cpu_set_t allowed{};
    sched_getaffinity(0, sizeof allowed, &allowed);
    std::vector<std::size_t> cpus;
    for (std::size_t cpu = 0; cpu < CPU_SETSIZE; ++cpu)
        if (CPU_ISSET(cpu, &allowed)) cpus.push_back(cpu);
    return cpus;
}

// Sets the CPU affinity of all threads of a process. Failures are ignored because they only add noise.
static void set_affinity(pid_t process, std::span<const std::size_t> cpus) {
    cpu_set_t allowed{};
    for (const auto cpu : cpus)
        CPU_SET(cpu, &allowed);
    std::error_code failure;
    for (std::filesystem::directory_iterator thread{"/proc/" + std::to_string(process) + "/task", failure};
         thread != end(thread); thread.increment(failure))
        sched_setaffinity(std::stoi(thread->path().filename()), sizeof allowed, &allowed);
}

std::chrono::duration<double> steal_time() {
    std::ifstream statistics{"/proc/stat"};
    statistics.ignore(3);  // "cpu" is followed by user, nice, system, idle, iowait, irq, softirq and steal.
    double ticks = 0;
    for (int field = 0; field < 8; ++field)
        statistics >> ticks;
    return std::chrono::duration<double>{statistics ? ticks / static_cast<double>(sysconf(_SC_CLK_TCK)) : 0};
}

void use_precise_timers() { prctl(PR_SET_TIMERSLACK, 1); }

void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> timeout) {
    const timespec time{.tv_sec = 0, .tv_nsec = timeout ? timeout->count() : 0};
    ppoll(sockets.data(), sockets.size(), timeout ? &time : nullptr, nullptr);
}

#else

static std::vector<std::size_t> allowed_cpus() { return {}; }
static void set_affinity(pid_t, std::span<const std::size_t>) {}

std::chrono::duration<double> steal_time() { return {}; }
void use_precise_timers() {}

void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> timeout) {
    const auto time = timeout ? static_cast<int>(*timeout / std::chrono::milliseconds{1}) : -1;
    poll(sockets.data(), static_cast<nfds_t>(sockets.size()), time);
}

#endif

cpu_pinning::cpu_pinning(pid_t server, pid_t client) : server_(server), client_(client), cpus_(allowed_cpus()) {
    if (cpus_.size() < 2) return;
    set_affinity(server_, std::span{cpus_}.first(1));
    set_affinity(client_, std::span{cpus_}.subspan(1));
}

cpu_pinning::~cpu_pinning() {
    set_affinity(server_, cpus_);
    set_affinity(client_, cpus_);
}

clockid_t cpu_clock_of(pid_t process) {
    clockid_t result = CLOCK_PROCESS_CPUTIME_ID;
#ifdef __APPLE__
    if (process != getpid()) throw std::runtime_error("macOS cannot measure the CPU time of a peer");
#else
    clock_getcpuclockid(process, &result);
#endif
    return result;
}

}  // namespace tranca::bench
