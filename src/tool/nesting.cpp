#include "nesting.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <string>

#include <fmt/format.h>

#include "process_tree.hpp"

namespace tranca::tool {

namespace {

constexpr const char* held_variable = "TRANCA_HELD";

std::string held_entries() {
    const char* const entries = std::getenv(held_variable);
    return entries != nullptr ? entries : "";
}

// The hash leaves out the host, because one host has many names.
std::string held_entry(pid_t holder, const endpoint& server, std::string_view key) {
    const auto lock = fmt::format("{} {} {} {}", server.port, server.master_name, server.database, key);
    return fmt::format("[{}:{:x}]", holder, std::hash<std::string>{}(lock));
}

}  // namespace

void export_held_lock(const endpoint& server, std::string_view key) {
    ::setenv(held_variable, (held_entries() + held_entry(::getpid(), server, key)).c_str(), 1);
}

std::int64_t count_enclosing_holders(const endpoint& server, std::string_view key) {
    const auto entries = held_entries();
    return std::ranges::count_if(
        ancestors(), [&](pid_t ancestor) { return entries.find(held_entry(ancestor, server, key)) != entries.npos; });
}

}  // namespace tranca::tool
