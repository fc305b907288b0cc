// The search must find the documented failure mode of each primitive, and none in the stage that fixes it.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedPrimitive = Interleaved;

template <class Lock>
body try_lock(std::chrono::milliseconds ttl = long_ttl) {
    return [ttl](worker& self) { hold_if_free(self, Lock{self.redis(), "thing", {.ttl = ttl}}); };
}

void try_naive_lock(worker& self) { hold_if_free(self, tranca::naive_lock{self.redis(), "thing"}); }

// Each client has read the clock a second after the one before it.
template <class Semaphore>
void try_semaphore(worker& self, const auto&... more_options) {
    const auto now = [&self] {
        return std::chrono::system_clock::time_point{100'000s + std::chrono::seconds{self.number()}};
    };
    hold_if_free(self, Semaphore{self.redis(), "thing", 1, {.ttl = 1h, .now = now}, more_options...}, mode::counted);
}
void try_clock_semaphore(worker& self) { try_semaphore<tranca::clock_semaphore>(self); }
void try_fair_semaphore(worker& self) { try_semaphore<tranca::fair_semaphore>(self); }
void try_guarded_semaphore(worker& self) {
    try_semaphore<tranca::guarded_semaphore>(self, tranca::helper_lock_options{.ttl = long_ttl, .wait = 0ms});
}

scenario symmetric_scenario(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    auto result = lock_scenario(name, std::move(clients), faults);
    result.symmetric = true;
    return result;
}

// Permits never expire in these scenarios, but the lock that guards the semaphore can.
scenario semaphore_scenario(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    auto result = symmetric_scenario(name, std::move(clients), faults);
    result.has_no_ttl = {"thing", "thing:owner", "thing:counter"};
    result.is_free = no_key("thing");
    return result;
}

TEST_F(InterleavedPrimitive, NaiveLockIsHeldForeverAfterACrash) {
    expect_no_violation(symmetric_scenario("naive_lock", times(3, try_naive_lock)));
    expect_violation(symmetric_scenario("naive_lock, a crash", times(2, try_naive_lock), {{action::crash}}),
                     "lock:thing has no TTL");
}

TEST_F(InterleavedPrimitive, TimeoutLockIsHeldForeverAfterACrashBeforeItsExpire) {
    expect_violation(symmetric_scenario("timeout_lock, a crash", {try_lock<tranca::timeout_lock>()}, {{action::crash}}),
                     "lock:thing has no TTL");
}

// A waiter sets its own shorter TTL on a lock whose owner has not set one yet. The lock expires and the owner's late
// EXPIRE hits the next holder's lock, while the owner still relies on its 60 seconds.
TEST_F(InterleavedPrimitive, TimeoutLockIsHeldByTwoAfterALateExpire) {
    const auto briefly = try_lock<tranca::timeout_lock>(10s);
    auto setup = symmetric_scenario("timeout_lock, two TTLs", {try_lock<tranca::timeout_lock>(60s), briefly, briefly},
                                    {{action::expiry}});
    setup.symmetric = false;
    expect_violation(setup, "two hold it");
}

TEST_F(InterleavedPrimitive, PxLockIsHeldByOneIfItsHolderChecksItsGuard) {
    const auto try_it = try_lock<tranca::px_lock>();
    expect_no_violation(symmetric_scenario("px_lock", times(3, try_it)));
    expect_no_violation(symmetric_scenario("px_lock, one fault", times(3, try_it), one_fault));
    expect_no_violation_in_a_sample(symmetric_scenario("px_lock, two faults", times(2, try_it), two_faults));
}

TEST_F(InterleavedPrimitive, PxLockIsHeldByTwoIfItsHolderDoesNotCheckItsGuard) {
    auto setup = symmetric_scenario("px_lock, a holder that does not check its guard",
                                    times(2, try_lock<tranca::px_lock>()), {{action::expiry}});
    setup.ignores_expiry = true;
    expect_violation(setup, "two hold it");
}

TEST_F(InterleavedPrimitive, FencedLockAndMultiLockAreHeldByOne) {
    const auto try_multi_lock = [](worker& self) {
        hold_if_free(self, tranca::multi_lock{self.redis(), {"other", "thing"}, {.ttl = long_ttl}});
    };
    const std::vector<body> clients{try_lock<tranca::fenced_lock>(), try_multi_lock};
    auto setup = symmetric_scenario("fenced_lock and multi_lock, one fault", clients, one_fault);
    setup.symmetric = false;
    setup.locks.emplace_back("lock:other");
    expect_no_violation(setup);
    setup.name = "fenced_lock and multi_lock, two faults";
    setup.clients.push_back(clients.front());
    setup.faults = two_faults;
    expect_no_violation_in_a_sample(setup);
}

TEST_F(InterleavedPrimitive, ClockSemaphoreAdmitsTooManyIfAnEarlierTimeArrivesLater) {
    auto setup = semaphore_scenario("clock_semaphore", times(2, try_clock_semaphore));
    setup.symmetric = false;  // A reads the clock before B does
    expect_violation(setup, "2 hold it, and the limit is 1");
}

TEST_F(InterleavedPrimitive, FairSemaphoreAdmitsTooManyIfClientsRaceForTheLastPermit) {
    expect_violation(semaphore_scenario("fair_semaphore", times(2, try_fair_semaphore)),
                     "2 hold it, and the limit is 1");
}

TEST_F(InterleavedPrimitive, GuardedSemaphoreKeepsItsLimitEvenIfItsHelperLockExpires) {
    expect_no_violation(semaphore_scenario("guarded_semaphore", times(3, try_guarded_semaphore)));
    const fault_budget no_pauses{{action::crash, action::lost_reply}};
    expect_no_violation(semaphore_scenario("guarded_semaphore, one fault", times(2, try_guarded_semaphore), no_pauses));
    expect_no_violation(
        semaphore_scenario("guarded_semaphore, a pause", times(2, try_guarded_semaphore), {{action::expiry}}));
}

TEST_F(InterleavedPrimitive, GuardedSemaphoreIsBusyAfterACrashAlthoughItsPermitIsFree) {
    auto setup = semaphore_scenario("guarded_semaphore, a crash", {try_guarded_semaphore}, {{action::crash}});
    setup.violation_at_end = [](testing::raw_client& raw) {
        return raw.exists("lock:thing") == 1 && raw.exists("thing") == 0 ? "locked without a holder" : "";
    };
    expect_violation(setup, "locked without a holder");
}

scenario atomic_semaphore_scenario(const std::string& name, std::int64_t limit, fault_budget faults) {
    const auto try_it = [limit](worker& self) {
        hold_if_free(self, tranca::atomic_semaphore{self.redis(), "thing", limit, {long_ttl}}, mode::counted);
    };
    const std::string key = "atomic-semaphore:thing";
    return {
        .name = "atomic_semaphore, " + name,
        .clients = times(static_cast<std::size_t>(limit) + 1, try_it),
        .symmetric = true,
        .faults = faults,
        .limit = limit,
        .permits = key,
        .is_free = [=](testing::raw_client& raw, std::size_t) { return std::ssize(live_holders(raw, key)) < limit; },
        .busy_only_if_held = true};
}

TEST_F(InterleavedPrimitive, AtomicSemaphoreKeepsItsLimitAndIsBusyOnlyIfFull) {
    expect_no_violation(atomic_semaphore_scenario("one fault", 2, one_fault));
    expect_no_violation_in_a_sample(atomic_semaphore_scenario("two faults", 1, two_faults));
}

TEST_F(InterleavedPrimitive, AtomicSemaphoreAdmitsTooManyIfAHolderDoesNotCheckItsGuard) {
    auto setup = atomic_semaphore_scenario("a holder that does not check its guard", 1, {{action::expiry}});
    setup.ignores_expiry = true;
    expect_violation(setup, "2 hold it, and the limit is 1");
}

}  // namespace
}  // namespace tranca::interleave
