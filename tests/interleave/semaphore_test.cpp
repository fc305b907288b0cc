// The semaphore in every order of two to four clients' steps, with faults.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedSemaphore = Interleaved;

semaphore the_semaphore(worker& me, std::int64_t limit, bool numbered = false) {
    return {me.redis(), "thing", limit, {.lease = long_lease, .numbered = numbered}};
}
body try_permit(std::int64_t limit) {
    return [limit](worker& me) { hold_if_free(me, the_semaphore(me, limit), mode::counted); };
}
body wait_for_permits(std::int64_t limit, std::int64_t count = 1) {
    return [limit, count](worker& me) { hold_when_free(me, the_semaphore(me, limit).weighted(count), mode::counted); };
}

scenario semaphore_scenario(std::int64_t limit, const std::string& name, std::vector<body> clients,
                            fault_budget faults = {}) {
    return {.name = "semaphore of " + std::to_string(limit) + ", " + name,
            .clients = std::move(clients),
            .alike = true,
            .faults = faults,
            .limit = limit,
            .permits = {"semaphore:thing"},
            .is_free = fewer_than(limit, "semaphore:thing"),
            .refuses_only_if_held = true};
}

TEST_F(InterleavedSemaphore, KeepsItsLimit) {
    expect_no_flaw(semaphore_scenario(1, "tried, one fault", times(2, try_permit(1)), one_fault));
    expect_no_flaw(semaphore_scenario(2, "tried, one fault", times(3, try_permit(2)), one_fault));
}

TEST_F(InterleavedSemaphore, GrantsItsPermitsToEveryWaiter) {
    expect_no_flaw(semaphore_scenario(1, "waited for", times(3, wait_for_permits(1))));
    expect_no_flaw(semaphore_scenario(2, "waited for", times(3, wait_for_permits(2))));
    expect_no_flaw_in_a_sample(semaphore_scenario(2, "waited for", times(4, wait_for_permits(2)), {.pairs = 1}));
}

TEST_F(InterleavedSemaphore, SurvivesFaultsWhileSomebodyWaits) {
    expect_no_flaw(semaphore_scenario(1, "waited for, one fault", times(2, wait_for_permits(1)), one_fault));
    expect_no_flaw_in_a_sample(
        semaphore_scenario(2, "waited for, one fault", times(3, wait_for_permits(2)), one_fault));
    expect_no_flaw_in_a_sample(
        semaphore_scenario(1, "waited for, two faults", times(2, wait_for_permits(1)), two_faults));
    expect_no_flaw_in_a_sample(
        semaphore_scenario(2, "waited for, two faults", times(4, wait_for_permits(2)), two_faults));
}

TEST_F(InterleavedSemaphore, GrantsEachNumberToOneHolder) {
    const auto wait = [](worker& me) { hold_when_free(me, the_semaphore(me, 2, true), mode::counted); };
    expect_no_flaw_in_a_sample(semaphore_scenario(2, "numbered, waited for, two faults", times(3, wait), two_faults));
}

// See the mutex's.
TEST_F(InterleavedSemaphore, PassesOnTheWakeUpOfAWaiterThatIsStopped) {
    const auto what =
        semaphore_scenario(1, "waited for, a stop at once", times(3, wait_for_permits(1)), {.stops = 1, .pairs = 1});
    expect_no_flaw_in_a_sample(what);
}

TEST_F(InterleavedSemaphore, ServesRequestsForOneAndForTwoPermits) {
    const auto one = wait_for_permits(2), two = wait_for_permits(2, 2);
    const auto two_at_once = [](const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
        auto made = semaphore_scenario(2, "two at once" + name, std::move(clients), faults);
        made.alike = false;
        made.is_free = [](testing::raw_client& raw, std::size_t client, bool) {
            return raw.must({"ZCOUNT", "semaphore:thing", "2", "+inf"}).integer < (client == 0 ? 1 : 2);  // A wants two
        };
        return made;
    };
    expect_no_flaw(two_at_once("", {two, one, one}));
    expect_no_flaw(two_at_once(", one fault", {two, one}, one_fault));
    expect_no_flaw_in_a_sample(two_at_once(", a stop at once", {two, one, one}, {.stops = 1, .pairs = 1}));
    expect_no_flaw_in_a_sample(two_at_once(", one fault", {two, one, one}, one_fault));
}

}  // namespace
}  // namespace tranca::interleave
