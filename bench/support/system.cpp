#include "support/system.hpp"

#include <unistd.h>
#ifdef __linux__
#include <sched.h>
#include <sys/prctl.h>
#endif

#include <csignal>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

namespace tranca::bench {

#ifdef __linux__

static std::vector<std::size_t> allowed_processors() {
    cpu_set_t allowed{};
    sched_getaffinity(0, sizeof allowed, &allowed);
    std::vector<std::size_t> processors;
    for (std::size_t processor = 0; processor < CPU_SETSIZE; ++processor)
        if (CPU_ISSET(processor, &allowed)) processors.push_back(processor);
    return processors;
}

// For all its threads. A failure only makes the figures vary more.
static void allow_processors(pid_t process, std::span<const std::size_t> processors) {
    cpu_set_t allowed{};
    for (const auto processor : processors)
        CPU_SET(processor, &allowed);
    std::error_code failure;
    for (std::filesystem::directory_iterator thread{"/proc/" + std::to_string(process) + "/task", failure};
         thread != end(thread); thread.increment(failure))
        sched_setaffinity(std::stoi(thread->path().filename()), sizeof allowed, &allowed);
}

std::chrono::duration<double> stolen_time() {
    std::ifstream statistics{"/proc/stat"};
    statistics.ignore(3);  // "cpu", then: user, nice, system, idle, iowait, irq, softirq, steal
    double ticks = 0;
    for (int field = 0; field < 8; ++field)
        statistics >> ticks;
    return std::chrono::duration<double>{statistics ? ticks / static_cast<double>(sysconf(_SC_CLK_TCK)) : 0};
}

void end_with_parent() { prctl(PR_SET_PDEATHSIG, SIGKILL); }
void use_precise_timers() { prctl(PR_SET_TIMERSLACK, 1); }

void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> limit) {
    const timespec time{.tv_sec = 0, .tv_nsec = limit ? limit->count() : 0};
    ppoll(sockets.data(), sockets.size(), limit ? &time : nullptr, nullptr);
}

#else

static std::vector<std::size_t> allowed_processors() { return {}; }
static void allow_processors(pid_t, std::span<const std::size_t>) {}

std::chrono::duration<double> stolen_time() { return {}; }
void end_with_parent() {}
void use_precise_timers() {}

void poll_for(std::span<pollfd> sockets, std::optional<std::chrono::nanoseconds> limit) {
    const auto time = limit ? static_cast<int>(*limit / std::chrono::milliseconds{1}) : -1;
    poll(sockets.data(), static_cast<nfds_t>(sockets.size()), time);
}

#endif

processor_split::processor_split(pid_t server, pid_t client)
    : server_(server), client_(client), processors_(allowed_processors()) {
    if (processors_.size() < 2) return;
    allow_processors(server_, std::span{processors_}.first(1));
    allow_processors(client_, std::span{processors_}.subspan(1));
}

processor_split::~processor_split() {
    allow_processors(server_, processors_);
    allow_processors(client_, processors_);
}

clockid_t processor_clock_of(pid_t process) {
    clockid_t result = CLOCK_PROCESS_CPUTIME_ID;
#ifdef __APPLE__
    if (process != getpid()) throw std::runtime_error("macOS has no clock for the processor time of a peer");
#else
    clock_getcpuclockid(process, &result);
#endif
    return result;
}

}  // namespace tranca::bench
