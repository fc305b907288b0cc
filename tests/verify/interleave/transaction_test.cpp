// Searches the interleavings of guard::transaction() and guard::commit() in the core and the managed locks.
//
// Each holder reads the length of a list, and appends entries that state the index at which it expects them. A write
// that is repeated, or based on an outdated read, therefore ends up at the wrong index. No holder checks its guard.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedTransaction = Interleaved;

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

void append_and_commit(worker& self, auto held) {
    if (held.empty()) return self.record_busy();
    const auto length = log_length(self);
    append_at(self, length, [&](const std::string& entry) { held.transaction({{"RPUSH", "log", entry}}); });
    append_at(self, length + 1, [&](const std::string& entry) { held.commit({{"RPUSH", "log", entry}}); });
}

tranca::guard try_px_lock(worker& self) {
    return tranca::px_lock{self.core_connection(), "thing", {.ttl = long_ttl}}.try_acquire();
}

void commit_under_px_lock(worker& self) { append_and_commit(self, try_px_lock(self)); }

void commit_when_free(worker& self) {
    const mutex lock{self.redis(), "thing", {LEASE_FIELDS(self.lease())}};
    append_and_commit(self, lock.try_acquire_for(long_wait, self.stop()));
}

void commit_under_multi_mutex(worker& self) {
    const multi_mutex lock{self.redis(), {"other", "thing"}, {LEASE_FIELDS(self.lease())}};
    append_and_commit(self, lock.try_acquire_for(long_wait, self.stop()));
}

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

TEST_F(InterleavedTransaction, IsNeededBecauseAPlainWriteCanBeOutdated) {
    const auto check_and_write = [](worker& self) {
        const auto held = try_px_lock(self);
        if (held) self.core_connection().transaction({{"RPUSH", "log", std::to_string(log_length(self))}});
    };
    auto setup = without_notifications(log_scenario("MULTI/EXEC", times(2, check_and_write), {}));
    for (const auto fault : {action::expiry, action::eviction}) {
        setup.faults = {{fault}};
        expect_violation(setup, "is outdated");
    }
}

TEST_F(InterleavedTransaction, IsIsolatedUnderAPxLock) {
    expect_no_violation(
        without_notifications(log_scenario("px_lock, one fault", times(2, commit_under_px_lock), one_fault)));
    expect_no_violation_in_a_sample(
        without_notifications(log_scenario("px_lock, four faults", times(3, commit_under_px_lock), four_faults)));
}

TEST_F(InterleavedTransaction, IsIsolatedUnderAMutex) {
    expect_no_violation(log_scenario("mutex, one fault", times(2, commit_when_free), one_fault));
    expect_no_violation_in_a_sample(log_scenario("mutex, four faults", times(3, twice(commit_when_free)), four_faults));
}

TEST_F(InterleavedTransaction, IsIsolatedAmongDifferentPrimitives) {
    auto setup = log_scenario("three primitives, four faults",
                              {commit_under_multi_mutex, commit_when_free, commit_under_px_lock}, four_faults);
    setup.symmetric = false;
    setup.locks.emplace_back("lock:other");
    setup.is_free = {};  // A px_lock does not wake the waiters.
    expect_no_violation_in_a_sample(setup);
}

// After an eviction and another holder, a late duplicate of an acquire restores the owner token that it carries.
TEST_F(InterleavedTransaction, IsNotFooledByALateAcquire) {
    const auto commit_if_free = [](worker& self) {
        auto held = mutex{self.redis(), "thing", {LEASE_FIELDS(self.lease())}}.try_acquire();
        if (held) held.commit({{"RPUSH", "log", log_length(self)}});
    };
    // The rival acquires, writes and releases in one step, which keeps the search exhaustive.
    const auto write_if_free = [](worker& self) {
        constexpr const char* script =
            "if redis.call('EXISTS', KEYS[1]) == 0 then redis.call('RPUSH', 'log', redis.call('LLEN', 'log')) end";
        self.core_connection().command({"EVAL", script, "1", "lock:thing"});
    };
    auto setup = log_scenario("mutex, late requests", {commit_if_free, write_if_free}, {{action::late_request}, 2});
    setup.symmetric = false;
    expect_no_violation(setup);
}

}  // namespace
}  // namespace tranca::interleave
