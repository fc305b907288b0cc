#include "process_tree.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <optional>
#include <string>

namespace tranca::tool {

namespace {

// Parses "pid (name) state parent group session ...". The name may itself contain ')', so search from the end.
std::optional<process_info> read_process(pid_t pid) {
    const int file = ::open(("/proc/" + std::to_string(pid) + "/stat").c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return std::nullopt;
    std::array<char, 256> text{};
    const auto size = ::read(file, text.data(), text.size() - 1);
    ::close(file);
    const char* const fields = size > 0 ? std::strrchr(text.data(), ')') : nullptr;
    process_info process{.pid = pid};
    if (fields == nullptr || std::sscanf(fields, ") %*c %d %*d %d", &process.parent, &process.session) != 2)
        return std::nullopt;
    return process;
}

std::multimap<pid_t, process_info> processes_by_parent() {
    std::multimap<pid_t, process_info> processes;
    std::error_code failure;
    for (std::filesystem::directory_iterator entry{"/proc", failure}; entry != end(entry); entry.increment(failure))
        if (const pid_t pid = std::atoi(entry->path().filename().c_str()); pid > 0)
            if (const auto process = read_process(pid)) processes.emplace(process->parent, *process);
    return processes;
}

}  // namespace

bool can_list_processes() {
    std::error_code failure;
    return std::filesystem::read_symlink("/proc/self", failure) == std::to_string(::getpid());
}

std::vector<process_info> descendants_of(pid_t root, std::span<const pid_t> excluded) {
    if (!can_list_processes()) return {};
    auto processes = processes_by_parent();
    std::vector<process_info> descendants;
    const auto add_children = [&](pid_t parent) {
        while (const auto child = processes.extract(parent))
            if (std::ranges::count(excluded, child.mapped().pid) == 0) descendants.push_back(child.mapped());
    };
    add_children(root);
    for (std::size_t i = 0; i < descendants.size(); ++i)
        add_children(descendants[i].pid);
    return descendants;
}

std::vector<pid_t> ancestors() {
    if (!can_list_processes()) return {};
    std::vector<pid_t> pids;
    for (auto process = read_process(::getpid()); process; process = read_process(process->parent))
        pids.push_back(process->parent);
    return pids;
}

}  // namespace tranca::tool
