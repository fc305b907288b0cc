// The mutex in every order of two and three clients' steps, with faults.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedMutex = Interleaved;

mutex the_mutex(worker& me) { return {me.redis(), "thing", {.lease = long_lease}}; }
void try_mutex(worker& me) { hold_if_free(me, the_mutex(me)); }
void wait_for_mutex(worker& me) { hold_when_free(me, the_mutex(me)); }

void wait_for_unfenced_mutex(worker& me) {
    hold_when_free(me, mutex{me.redis(), "thing", {.lease = long_lease, .fencing = fencing::off}});
}

void wait_for_fair_mutex(worker& me) {
    hold_when_free(
        me, mutex{me.redis(), "thing", {.lease = long_lease, .fairness = fairness::on, .waiter_lease = long_ttl}});
}

scenario mutex_scenario(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    auto made = of_a_lock("mutex, " + name, std::move(clients), faults);
    made.alike = made.refuses_only_if_held = true;
    return made;
}

TEST_F(InterleavedMutex, HasOneHolderAmongSingleAttempts) {
    expect_no_flaw(mutex_scenario("tried", times(3, try_mutex)));
    expect_no_flaw(mutex_scenario("tried, one fault", times(3, try_mutex), one_fault));
    expect_no_flaw(mutex_scenario("tried, two faults", times(2, try_mutex), two_faults));
}

TEST_F(InterleavedMutex, IsGrantedToEveryWaiter) {
    expect_no_flaw(mutex_scenario("waited for", times(3, wait_for_mutex)));
    expect_no_flaw(mutex_scenario("waited for twice", times(2, twice(wait_for_mutex))));
    auto tried =
        mutex_scenario("waited for, while another tries", {wait_for_mutex, wait_for_mutex, try_mutex}, {.pairs = 1});
    tried.alike = false;
    expect_no_flaw(tried);
    expect_no_flaw_in_a_sample(mutex_scenario("waited for", times(4, wait_for_mutex), {.pairs = 1}));
}

TEST_F(InterleavedMutex, SurvivesFaultsWhileSomebodyWaits) {
    expect_no_flaw(mutex_scenario("waited for, one fault", times(2, wait_for_mutex), one_fault));
    expect_no_flaw_in_a_sample(mutex_scenario("waited for, one fault", times(3, wait_for_mutex), one_fault));
    expect_no_flaw_in_a_sample(mutex_scenario("waited for, two faults", times(2, wait_for_mutex), two_faults));
    expect_no_flaw_in_a_sample(mutex_scenario("waited for, two faults", times(3, wait_for_mutex), two_faults));
    expect_no_flaw_in_a_sample(
        mutex_scenario("waited for twice, two faults", times(3, twice(wait_for_mutex)), two_faults));
}

// What it was granted meanwhile is released.
TEST_F(InterleavedMutex, IsNotKeptByAWaiterThatIsStopped) {
    auto what = mutex_scenario("waited for, a stop when woken", times(3, wait_for_mutex), {.stops = 1});
    what.stops_when_woken = true;
    expect_no_flaw(what);
    what.name += ", by accounts that may not use CLIENT";
    what.cannot_kill = true;
    expect_no_flaw(what);
}

// The server wakes it, and then finds its connection closed: it never executes the acquire that was to follow.
TEST_F(InterleavedMutex, PassesOnTheWakeUpOfAWaiterThatIsStopped) {
    expect_no_flaw(mutex_scenario("waited for, a stop at once", times(3, wait_for_mutex), {.stops = 1, .pairs = 1}));
    auto tried = mutex_scenario("tried twice, a stop at once", {twice(try_mutex), wait_for_mutex, wait_for_mutex},
                                {.stops = 1, .pairs = 1});
    tried.alike = false;
    expect_no_flaw_in_a_sample(tried, 3'000);
}

TEST_F(InterleavedMutex, IsCorrectWithoutFences) {
    expect_no_flaw(mutex_scenario("unfenced, waited for", times(3, wait_for_unfenced_mutex)));
    expect_no_flaw(mutex_scenario("unfenced, one fault", times(2, wait_for_unfenced_mutex), one_fault));
}

TEST_F(InterleavedMutex, IsCorrectWithFairness) {
    for (auto what : {mutex_scenario("fair, waited for", times(3, wait_for_fair_mutex)),
                      mutex_scenario("fair, one fault", times(2, wait_for_fair_mutex), one_fault)}) {
        what.locks = {};
        what.permits = {"lock:thing"};
        what.reservations = {"{lock:thing}:queue", "{lock:thing}:seen"};
        what.is_free = fewer_than(1, "lock:thing");
        expect_no_flaw(what);
    }
}

}  // namespace
}  // namespace tranca::interleave
