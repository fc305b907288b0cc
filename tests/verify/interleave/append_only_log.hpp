// The scenarios for transactions.
//
// Each holder reads the length of a list, and appends entries that state the index at which it expects them. A write
// that is repeated, or based on an outdated read, therefore ends up at the wrong index. No holder checks its guard.
#pragma once

#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {

// Calls `write` with a new entry, and checks that its outcome tells the truth.
inline void append_at(worker& self, std::int64_t index, const std::function<void(const std::string&)>& write) {
    const auto entry = std::to_string(index) + self.letter();
    const auto is_written = [&] { return self.raw().checked_command({"LPOS", "log", entry, "COUNT", "0"}).size() > 0; };
    try {
        write(entry);
    } catch (const error& failure) {
        if (!failure.in_doubt() && is_written()) throw std::logic_error{"a rejected write was applied"};
        throw;
    }
    if (!is_written()) throw std::logic_error{"an acknowledged write is missing"};
}

// Reading in the same step as the grant leaves the most time for the result to become outdated.
inline std::int64_t log_length(worker& self) {
    return std::ssize(self.raw().checked_command({"LRANGE", "log", "0", "-1"}).items);
}

inline void append_and_commit(worker& self, auto held) {
    if (held.empty()) return self.record_busy();
    const auto length = log_length(self);
    append_at(self, length, [&](const std::string& entry) { held.transaction({{"RPUSH", "log", entry}}); });
    append_at(self, length + 1, [&](const std::string& entry) { held.commit({{"RPUSH", "log", entry}}); });
}

inline tranca::guard try_px_lock(worker& self) {
    return tranca::px_lock{self.core_connection(), "thing", {.ttl = long_ttl}}.try_acquire();
}

inline void commit_under_px_lock(worker& self) { append_and_commit(self, try_px_lock(self)); }

inline std::string misplaced_entry(testing::raw_client& raw) {
    const auto log = raw.checked_command({"LRANGE", "log", "0", "-1"});
    for (std::size_t index = 0; index < log.size(); ++index)
        if (std::stoul(log[index].text) != index) return "the write " + log[index].text + " is outdated or repeated";
    return {};
}

// Adds eviction to the faults, because transactions must survive it although mutual exclusion does not.
inline scenario log_scenario(const std::string& name, std::vector<body> clients, fault_budget faults) {
    faults.kinds.push_back(action::eviction);
    auto result = lock_scenario("transactions, " + name, std::move(clients), faults);
    result.symmetric = true;
    result.has_no_ttl = {"log"};
    result.violation_at_end = misplaced_entry;
    return result;
}

}  // namespace tranca::interleave
