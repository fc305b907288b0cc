// Searches the interleavings of guard::transaction() and guard::commit() in the core.
#include "verify/interleave/append_only_log.hpp"

namespace tranca::interleave {
namespace {

using InterleavedTransaction = Interleaved;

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

}  // namespace
}  // namespace tranca::interleave
