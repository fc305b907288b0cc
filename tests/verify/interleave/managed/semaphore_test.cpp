// Searches the interleavings of two to four semaphore clients, with and without faults.
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedSemaphore = Interleaved;

semaphore the_semaphore(worker& self, std::int64_t limit, bool numbered = false) {
    return {client_of(self), "thing", limit, {LEASE_FIELDS(lease_of(self)), .numbered = numbered}};
}
body try_permit(std::int64_t limit) {
    return [limit](worker& self) { hold_if_free(self, the_semaphore(self, limit), mode::counted); };
}
body wait_for_permits(std::int64_t limit, std::int64_t count = 1) {
    return [limit, count](worker& self) {
        auto held = the_semaphore(self, limit).weighted(count).try_acquire_for(long_wait, self.stop());
        if (held.empty()) return self.gives_up();
        self.holds_and_releases(held, {.names = {"it"}, .how = mode::counted, .weight = count});
    };
}

std::int64_t permits_in_use(testing::raw_client& raw) { return std::ssize(live_holders(raw, "semaphore:thing")); }

scenario semaphore_scenario(std::int64_t limit, const std::string& name, std::vector<body> clients,
                            fault_budget faults = {}) {
    return {.name = "semaphore of " + std::to_string(limit) + ", " + name,
            .clients = std::move(clients),
            .symmetric = true,
            .faults = faults,
            .limit = limit,
            .permits = "semaphore:thing",
            .is_free = [limit](testing::raw_client& raw, std::size_t, bool) { return permits_in_use(raw) < limit; },
            .busy_only_if_held = true};
}

TEST_F(InterleavedSemaphore, KeepsItsLimit) {
    expect_no_violation(semaphore_scenario(1, "single attempt, one fault", times(2, try_permit(1)), one_fault));
    expect_no_violation(semaphore_scenario(2, "single attempt, one fault", times(3, try_permit(2)), one_fault));
}

TEST_F(InterleavedSemaphore, GrantsItsPermitsToEveryWaiter) {
    expect_no_violation(semaphore_scenario(1, "waiting", times(3, wait_for_permits(1))));
    expect_no_violation(semaphore_scenario(2, "waiting", times(4, wait_for_permits(2))));
    expect_no_violation(without_notifications(semaphore_scenario(2, "waiting", times(4, wait_for_permits(2)))));
}

TEST_F(InterleavedSemaphore, SurvivesFaultsWhileWaiting) {
    expect_no_violation(semaphore_scenario(1, "waiting, one fault", times(2, wait_for_permits(1)), one_fault));
    expect_no_violation_in_a_sample(
        semaphore_scenario(2, "waiting, one fault", times(3, wait_for_permits(2)), one_fault));
    const auto busy = semaphore_scenario(2, "waiting, four faults", times(4, wait_for_permits(2)), four_faults);
    expect_no_violation_in_a_sample(busy);
    expect_no_violation_in_a_sample(without_notifications(busy));
}

TEST_F(InterleavedSemaphore, SurvivesLostLateAndRepeatedNotifications) {
    auto setup =
        semaphore_scenario(1, "notification faults", {twice(try_permit(1)), wait_for_permits(1)}, notification_faults);
    setup.symmetric = false;
    expect_no_violation(setup);
}

TEST_F(InterleavedSemaphore, GrantsEachNumberToOneHolder) {
    const auto wait = [](worker& self) { hold_when_free(self, the_semaphore(self, 2, true), mode::counted); };
    expect_no_violation_in_a_sample(semaphore_scenario(2, "numbered, four faults", times(4, wait), four_faults));
}

TEST_F(InterleavedSemaphore, ServesRequestsForOneAndForTwoPermits) {
    const auto light = wait_for_permits(2), heavy = wait_for_permits(2, 2);
    const auto two_at_once = [](const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
        auto result = semaphore_scenario(2, "weighted" + name, std::move(clients), faults);
        result.symmetric = false;
        result.is_free = [](testing::raw_client& raw, std::size_t client, bool) {
            return permits_in_use(raw) < (client == 0 ? 1 : 2);  // A wants two
        };
        return result;
    };
    expect_no_violation(two_at_once("", {heavy, light, light}));
    expect_no_violation(two_at_once(", a cancellation", {heavy, light, light}, {{action::stop}}));
    expect_no_violation(two_at_once(", one fault", {heavy, light}, one_fault));
    expect_no_violation_in_a_sample(two_at_once(", four faults", {heavy, light, light}, four_faults));
}

}  // namespace
}  // namespace tranca::interleave
