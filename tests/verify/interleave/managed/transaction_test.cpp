// Searches the interleavings of guard::transaction() and guard::commit() in the managed locks.
#include "verify/interleave/append_only_log.hpp"
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedTransaction = Interleaved;

void commit_when_free(worker& self) {
    const mutex lock{client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}};
    append_and_commit(self, lock.try_acquire_for(long_wait, self.stop()));
}

void commit_under_multi_mutex(worker& self) {
    const multi_mutex lock{client_of(self), {"other", "thing"}, {LEASE_FIELDS(lease_of(self))}};
    append_and_commit(self, lock.try_acquire_for(long_wait, self.stop()));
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
        auto held = mutex{client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}}.try_acquire();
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
