// Tests the search itself, which must run every order once and find deliberate bugs.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using Explorer = Interleaved;

tranca::px_lock px_lock_of(worker& self) { return {self.redis(), "thing", {.ttl = long_ttl}}; }

void ping_twice(worker& self) {
    self.redis().command("PING");
    self.redis().command("PING");
}

TEST_F(Explorer, RunsEveryOrderOnce) {
    const auto count = [&](std::size_t clients, bool symmetric, fault_budget faults = {}) {
        auto setup = lock_scenario("counts", times(clients, ping_twice), faults);
        setup.symmetric = symmetric;
        return explore(server(), setup).schedules;
    };
    EXPECT_EQ(count(2, false), 6u);   // 4! / (2! 2!)
    EXPECT_EQ(count(3, false), 90u);  // 6! / (2! 2! 2!)
    EXPECT_EQ(count(3, true), 15u);
    EXPECT_EQ(count(1, false, {{action::crash}}), 2u);  // never, or after the first of two steps
    EXPECT_EQ(count(1, false, {{action::pause}}), 2u);  // never, or between the two
    EXPECT_EQ(count(1, false, {{action::pause}, 0}), 1u);
    EXPECT_EQ(count(1, false, {{action::stop}}), 1u);  // the client has no stop token
}

TEST_F(Explorer, FindsAFencingTokenIssuedBeforeTheLock) {
    const auto hold = [](worker& self) {
        const auto number = self.redis().command("INCR", "number").integer();
        auto held = px_lock_of(self).try_acquire();
        if (!held) return;
        self.holds_until_next_request(held, {{"it"}, mode::exclusive, static_cast<std::uint64_t>(number)});
        held.release();
    };
    auto setup = lock_scenario("a fencing token taken before the lock", times(2, hold));
    setup.has_no_ttl = {"number"};
    expect_violation(setup, "is not above 2");
}

TEST_F(Explorer, ReportsAViolationThatDoesNotReproduce) {
    for (const int failing_run : {0, 1}) {  // the warm-up run, and the first schedule of the search
        auto setup = lock_scenario("a violation that occurs once", times(2, ping_twice));
        setup.violation_at_end = [failing_run, run = 0](testing::raw_client&) mutable {
            return run++ == failing_run ? "only once" : "";
        };
        EXPECT_THAT(explore(server(), setup).violation.value_or("none"), ::testing::StartsWith("only once"));
    }
}

TEST_F(Explorer, ReportsAScenarioThatIsNotDeterministic) {
    const auto sometimes_pings = [run = 0](worker& self) mutable {
        if (run++ % 2 == 1) ping_twice(self);
    };
    const auto result = explore(server(), lock_scenario("a nondeterministic client", {sometimes_pings, ping_twice}));
    EXPECT_THAT(result.violation.value_or("none"), ::testing::StartsWith("nondeterminism"));
}

TEST_F(Explorer, RealTimeDoesNotExpireALease) {
    const auto hold = [](worker& self) {
        auto held = tranca::px_lock{self.redis(), "thing", {.ttl = 100ms}}.try_acquire();
        std::this_thread::sleep_for(150ms);
        self.holds_and_releases(held, {{"it"}});
    };
    expect_no_violation(lock_scenario("a stalled machine", {hold}));
}

TEST(Holders, StaleFencingTokenIsAViolation) {
    holders readers{2, 1};
    readers.enter(0, {{"it"}, mode::shared, 7});
    readers.begin_acquire(1);
    readers.enter(1, {{"it"}, mode::shared, 7});  // readers may share a fencing token
    EXPECT_EQ(readers.violation(), std::nullopt);
    readers.enter(1, {{"it"}, mode::shared, 6});
    EXPECT_EQ(readers.violation(), "the fencing token 6 is not above 7");
}

}  // namespace
}  // namespace tranca::interleave
