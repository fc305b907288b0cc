#include "process_tree.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>
#include <sstream>
#include <system_error>

#include "shared_clock.hpp"

namespace tranca::virtual_time {
namespace {

std::string task_directory(pid_t process) { return "/proc/" + std::to_string(process) + "/task/"; }

std::set<pid_t> threads_of(pid_t process) {
    std::set<pid_t> threads;
    if (DIR* const directory = ::opendir(task_directory(process).c_str())) {
        while (const dirent* const entry = ::readdir(directory))
            if (entry->d_name[0] != '.') threads.insert(std::stoi(entry->d_name));
        ::closedir(directory);
    }
    return threads;
}

// Parses "4711 (name) S ...". A thread that waits for a CPU (R), a disk (D) or a debugger (t) still has work to do.
bool is_blocked(const std::string& stat) {
    if (stat.empty()) return true;
    const char state = stat.at(stat.rfind(')') + 2);
    return state == 'S' || state == 'T' || state == 'Z';
}

}  // namespace

process_tree::proc_file::proc_file(pid_t process, pid_t thread, const char* name) {
    const auto path = task_directory(process) + std::to_string(thread) + '/' + name;
    descriptor_ = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    const bool has_exited = (errno == ENOENT || errno == ESRCH) && process != ::getpid();
    if (descriptor_ < 0 && !has_exited) throw std::system_error{errno, std::generic_category(), path};
}

process_tree::proc_file::~proc_file() { ::close(descriptor_); }

std::string process_tree::proc_file::read() const {
    std::array<char, 4096> buffer;
    const auto size = ::pread(descriptor_, buffer.data(), buffer.size(), 0);
    return {buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

process_tree::process_tree() : own_children_{::getpid(), ::getpid(), "children"} {}

// Threads are inspected one after another, so a later one might wake an earlier one and go to sleep unnoticed. That
// would take CPU time, which is why the CPU times are compared before and after.
process_tree::activity process_tree::sample() {
    auto cpu_time = update_cpu_times();
    if (!are_all_blocked()) return {false, cpu_time};

    has_changed_ = false;
    add_processes(own_children_);
    for (auto& [pid, process] : processes_)
        if (process.has_run) list_threads(pid, process);
    cpu_time += update_cpu_times();
    return {!has_changed_, cpu_time};
}

// Also forgets the processes that have exited.
nanoseconds process_tree::update_cpu_times() {
    nanoseconds used{0};
    for (auto entry = processes_.begin(); entry != processes_.end();) {
        auto& [pid, process] = *entry;
        clockid_t cpu_clock{};
        timespec total{};
        if (::clock_getcpuclockid(pid, &cpu_clock) != 0 || ::clock_gettime(cpu_clock, &total) != 0) {
            entry = processes_.erase(entry);
            has_changed_ = true;
            continue;
        }
        if (const auto increase = to_duration(total) - process.cpu_time; increase > nanoseconds{0}) {
            process.cpu_time += increase;
            process.has_run = true;
            has_changed_ = true;
            used += increase;
        }
        ++entry;
    }
    return used;
}

bool process_tree::are_all_blocked() const {
    for (const auto& [pid, process] : processes_)
        for (const auto& [thread, files] : process.threads)
            if (!is_blocked(files.stat.read())) return false;
    return true;
}

void process_tree::list_threads(pid_t pid, process_state& process) {
    const auto current = threads_of(pid);
    std::erase_if(process.threads, [&](const auto& entry) { return !current.contains(entry.first); });
    for (const pid_t thread : current) {
        const auto [entry, is_new] = process.threads.try_emplace(thread, pid, thread);
        if (is_new) has_changed_ = true;
        add_processes(entry->second.children);
    }
    process.has_run = false;
}

void process_tree::add_processes(const proc_file& children) {
    std::istringstream list{children.read()};
    for (pid_t child = 0; list >> child;)
        if (processes_.try_emplace(child).second) has_changed_ = true;
}

}  // namespace tranca::virtual_time
