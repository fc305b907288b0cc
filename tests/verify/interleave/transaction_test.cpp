// Searches the interleavings of guard::transaction() and guard::commit().
//
// Each holder reads the length of a list, and appends entries that state the index at which it expects them. A write
// that is repeated, or based on an outdated read, therefore ends up at the wrong index. No holder checks its guard.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

// Calls `write` with a new entry, and checks that its outcome tells the truth.
void append_at(worker& self, std::int64_t index, const std::function<void(const std::string&)>& write) {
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
std::int64_t log_length(worker& self) {
    return std::ssize(self.raw().checked_command({"LRANGE", "log", "0", "-1"}).items);
}

void append_and_commit(worker& self, guard held) {
    if (held.empty()) return self.record_busy();
    const auto length = log_length(self);
    append_at(self, length, [&](const std::string& entry) { held.transaction({{"RPUSH", "log", entry}}); });
    append_at(self, length + 1, [&](const std::string& entry) { held.commit({{"RPUSH", "log", entry}}); });
}

tranca::guard try_px_lock(worker& self) {
    return tranca::px_lock{self.redis(), "thing", {.ttl = long_ttl}}.try_acquire();
}

void commit_under_px_lock(worker& self) { append_and_commit(self, try_px_lock(self)); }

std::string misplaced_entry(testing::raw_client& raw) {
    const auto log = raw.checked_command({"LRANGE", "log", "0", "-1"});
    for (std::size_t index = 0; index < log.size(); ++index)
        if (std::stoul(log[index].text) != index) return "the write " + log[index].text + " is outdated or repeated";
    return {};
}

// Adds eviction to the faults, because transactions must survive it although mutual exclusion does not.
scenario log_scenario(const std::string& name, std::vector<body> clients, fault_budget faults) {
    faults.kinds.push_back(action::eviction);
    auto result = lock_scenario("transactions, " + name, std::move(clients), faults);
    result.symmetric = true;
    result.has_no_ttl = {"log"};
    result.violation_at_end = misplaced_entry;
    return result;
}

using InterleavedTransaction = Interleaved;

TEST_F(InterleavedTransaction, IsNeededBecauseAPlainWriteCanBeOutdated) {
    const auto check_and_write = [](worker& self) {
        const auto held = try_px_lock(self);
        if (held) self.redis().transaction({{"RPUSH", "log", std::to_string(log_length(self))}});
    };
    auto setup = log_scenario("MULTI/EXEC", times(2, check_and_write), {});
    for (const auto fault : {action::expiry, action::eviction}) {
        setup.faults = {{fault}};
        expect_violation(setup, "is outdated");
    }
}

TEST_F(InterleavedTransaction, IsIsolatedUnderAPxLock) {
    expect_no_violation(log_scenario("px_lock, one fault", times(2, commit_under_px_lock), one_fault));
    expect_no_violation_in_a_sample(log_scenario("px_lock, four faults", times(3, commit_under_px_lock), four_faults));
}

}  // namespace
}  // namespace tranca::interleave
