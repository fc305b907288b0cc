#include "nesting.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <string>

#include <fmt/format.h>

#include <tranca/managed/inspect.hpp>

#include "process_tree.hpp"

namespace tranca::tool {

namespace {

constexpr const char* held_variable = "TRANCA_HELD";

std::string held_entries() {
    const char* const entries = std::getenv(held_variable);
    return entries != nullptr ? entries : "";
}

// An entry has the form "[pid:key:label]". The key and label are hashed, because they may contain arbitrary bytes.
std::string entry_start(pid_t holder, std::string_view key) {
    return fmt::format("[{}:{:x}:", holder, std::hash<std::string_view>{}(key));
}

std::string entry(pid_t holder, std::string_view key, std::string_view label) {
    return fmt::format("{}{:x}]", entry_start(holder, key), std::hash<std::string_view>{}(label));
}

bool is_listed(const std::string& text) { return held_entries().find(text) != std::string::npos; }

}  // namespace

void export_held_lock(std::string_view key, std::string_view label) {
    ::setenv(held_variable, (held_entries() + entry(::getpid(), key, label)).c_str(), 1);
}

std::int64_t count_enclosing_holders(const client& redis, std::string_view key) {
    auto runs = ancestors();
    std::erase_if(runs, [&](pid_t ancestor) { return !is_listed(entry_start(ancestor, key)); });
    if (runs.empty()) return 0;
    try {
        const auto holders = inspect(redis, key).holders;
        return std::ranges::count_if(runs, [&](pid_t run) {
            return std::ranges::any_of(holders,
                                       [&](const auto& holder) { return is_listed(entry(run, key, holder.label)); });
        });
    } catch (const error& failure) {
        if (failure.reason() != errc::no_permission) throw;
        return std::ssize(runs);  // Assume the same server, because an error is better than a deadlock.
    }
}

}  // namespace tranca::tool
