// Searches the interleavings of two or three mutex clients, with and without faults.
#include <tranca/managed/detail/runtime/lease.hpp>

#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedMutex = Interleaved;

mutex the_mutex(worker& self) { return {client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}}; }
void try_mutex(worker& self) { hold_if_free(self, the_mutex(self)); }
void wait_for_mutex(worker& self) { hold_when_free(self, the_mutex(self)); }

void wait_for_unfenced_mutex(worker& self) {
    hold_when_free(self, mutex{client_of(self), "thing", {LEASE_FIELDS(lease_of(self)), .fencing = fencing::off}});
}

void wait_for_fair_mutex(worker& self) {
    hold_when_free(self, mutex{client_of(self), "thing", {LEASE_FIELDS(lease_of(self)), .fairness = fairness::strict}});
}

scenario mutex_scenario(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    auto result = lock_scenario("mutex, " + name, std::move(clients), faults);
    result.symmetric = result.busy_only_if_held = true;
    return result;
}

TEST_F(InterleavedMutex, HasOneHolderAmongSingleAttempts) {
    expect_no_violation(mutex_scenario("single attempt", times(3, try_mutex)));
    expect_no_violation(mutex_scenario("single attempt, one fault", times(3, try_mutex), one_fault));
    expect_no_violation_in_a_sample(mutex_scenario("single attempt, two faults", times(2, try_mutex), two_faults));
}

TEST_F(InterleavedMutex, IsGrantedToEveryWaiter) {
    expect_no_violation(mutex_scenario("waiting", times(3, wait_for_mutex)));
    expect_no_violation(mutex_scenario("waiting twice", times(2, twice(wait_for_mutex))));
    expect_no_violation(without_notifications(mutex_scenario("waiting", times(3, wait_for_mutex))));
    auto tried = mutex_scenario("waiting, while another tries", {wait_for_mutex, wait_for_mutex, try_mutex});
    tried.symmetric = false;
    expect_no_violation(tried);
}

TEST_F(InterleavedMutex, SurvivesFaultsWhileWaiting) {
    expect_no_violation(mutex_scenario("waiting, one fault", times(2, wait_for_mutex), one_fault));
    expect_no_violation_in_a_sample(mutex_scenario("waiting, two faults", times(2, wait_for_mutex), two_faults));
    expect_no_violation(
        without_notifications(mutex_scenario("waiting, one fault", times(2, wait_for_mutex), one_fault)));
    const auto busy = mutex_scenario("waiting twice, four faults", times(3, twice(wait_for_mutex)), four_faults);
    expect_no_violation_in_a_sample(busy);
    expect_no_violation_in_a_sample(without_notifications(busy));
}

TEST_F(InterleavedMutex, SurvivesLostLateAndRepeatedNotifications) {
    auto setup = mutex_scenario("fair, notification faults", {twice(wait_for_fair_mutex), wait_for_fair_mutex},
                                notification_faults);
    setup.symmetric = false;
    expect_no_violation(setup);
}

// A canceled waiter must release a lock that was granted to it in the meantime.
TEST_F(InterleavedMutex, IsNotKeptByACanceledWaiter) {
    expect_no_violation(mutex_scenario("fair, a cancellation", times(3, wait_for_fair_mutex), {{action::stop}}));
}

TEST_F(InterleavedMutex, SkipsAWaiterThatHasCrashed) {
    expect_no_violation(
        mutex_scenario("fair, a crash", times(3, wait_for_fair_mutex), {{action::crash, action::freeze}}));
}

TEST_F(InterleavedMutex, SkipsAnExpiredTicket) {
    const auto wait_briefly = [](worker& self) {
        hold_when_free(self, mutex{client_of(self), "thing", {.ttl = 1s, .fairness = fairness::strict}});
    };
    const auto setup =
        mutex_scenario("an expired ticket", {try_mutex, wait_briefly, wait_for_fair_mutex}, {{action::pause}});
    expect_holders(setup, "A B C p A C+", "ACB");
}

// A script removes a bounded number of dead tickets, so later requests have to finish the handover.
TEST_F(InterleavedMutex, FinishesAHandoverAcrossManyDeadTickets) {
    auto setup = mutex_scenario("dead tickets", {wait_for_mutex, wait_for_fair_mutex, try_mutex});
    setup.symmetric = false;
    setup.prepare = [] {
        constexpr const char* add_tickets =
            "for i = 1, 150 do redis.call('ZADD', KEYS[1], i, i) end redis.call('PEXPIRE', KEYS[1], 10000)";
        server().checked_command({"EVAL", add_tickets, "1", helper_key("lock:thing", "queue")});
    };
    expect_no_violation_in_a_sample(setup);
}

TEST_F(InterleavedMutex, KeepsFifoOrderForAPollingWaiter) {
    const auto setup = mutex_scenario("a waiter that polls", times(3, wait_for_fair_mutex), two_faults);
    expect_holders(setup, "A B B/ B C t A", "ABC");
}

TEST_F(InterleavedMutex, IsGrantedToAWaiterThatLostItsSubscription) {
    expect_no_violation(
        mutex_scenario("fair, a lost subscription", times(3, wait_for_fair_mutex), {{action::lost_subscription}}));
}

// Another client reloads the release script in between, so only the acquire gets NOSCRIPT. Resending the acquire after
// the release would take the lock again.
TEST_F(InterleavedMutex, AcquireIsNotResentAfterItsRelease) {
    const fault_budget faults{{action::script_flush, action::stop}, 2};
    expect_no_violation(mutex_scenario("a cancellation and NOSCRIPT", times(2, wait_for_mutex), faults));
}

TEST_F(InterleavedMutex, IsCorrectWithoutFencingTokens) {
    expect_no_violation(mutex_scenario("unfenced, one fault", times(2, wait_for_unfenced_mutex), one_fault));
}

}  // namespace
}  // namespace tranca::interleave
